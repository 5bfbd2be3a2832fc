// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package conformance

import (
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capiframework "sigs.k8s.io/cluster-api/test/framework"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// hostedClassProxy lets the ClusterClassChanges spec copy a ClusterClass without control plane Machines. The spec clones
// controlPlane.machineInfrastructure unconditionally (test/e2e/clusterclass_changes.go:853 in v1.14.2) and fails if it is
// unset. The proxy's client fills in a placeholder when it reads a ClusterClass and removes it when it creates one, so the
// stored ClusterClasses never have the field.
type hostedClassProxy struct{ capiframework.ClusterProxy }

func (p hostedClassProxy) GetClient() client.Client {
	return hostedClassClient{p.ClusterProxy.GetClient()}
}

type hostedClassClient struct{ client.Client }

func (c hostedClassClient) Get(
	ctx context.Context,
	key client.ObjectKey,
	obj client.Object,
	opts ...client.GetOption,
) error {
	if err := c.Client.Get(ctx, key, obj, opts...); err != nil {
		return err
	}
	if class, ok := obj.(*clusterv1.ClusterClass); ok {
		class.Spec.ControlPlane.MachineInfrastructure.TemplateRef = clusterv1.ClusterClassTemplateReference{
			APIVersion: "infrastructure.cluster.x-k8s.io/v1beta2", Kind: "DevMachineTemplate", Name: "placeholder",
		}
	}
	return nil
}

func (c hostedClassClient) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	if class, ok := obj.(*clusterv1.ClusterClass); ok {
		class.Spec.ControlPlane.MachineInfrastructure.TemplateRef = clusterv1.ClusterClassTemplateReference{}
	}
	return c.Client.Create(ctx, obj, opts...)
}
