// SPDX-License-Identifier: Apache-2.0

package contract

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/conditions"
)

// Condition reasons for missing prerequisites.
const (
	// WaitingForMachine means that no Machine owns the object yet.
	WaitingForMachine = "WaitingForMachine"
	// WaitingForCluster means that the Cluster of the object is not known yet.
	WaitingForCluster = "WaitingForCluster"
	// WaitingForInfrastructure means that the infrastructure is not provisioned yet.
	WaitingForInfrastructure = "WaitingForInfrastructure"
	// WaitingForControlPlane means that the control plane is not ready yet.
	WaitingForControlPlane = "WaitingForControlPlane"
)

// OwnerMachine returns the Machine that owns obj, or a *conditions.WaitError if there is none yet.
func OwnerMachine(ctx context.Context, c client.Reader, obj client.Object) (*clusterv1.Machine, error) {
	ref := machineOwner(obj)
	if ref == nil {
		return nil, conditions.Waiting(WaitingForMachine,
			"waiting for a Machine to own this object: refer to it from Machine spec.bootstrap.configRef", 0)
	}
	machine := &clusterv1.Machine{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: obj.GetNamespace(), Name: ref.Name}, machine); err != nil {
		return nil, waitIfNotFound(err, WaitingForMachine, "Machine "+ref.Name)
	}
	return machine, nil
}

// GetCluster returns the Cluster, or a *conditions.WaitError if it does not exist.
func GetCluster(ctx context.Context, c client.Reader, key client.ObjectKey) (*clusterv1.Cluster, error) {
	cluster := &clusterv1.Cluster{}
	if err := c.Get(ctx, key, cluster); err != nil {
		return nil, waitIfNotFound(err, WaitingForCluster, "Cluster "+key.Name)
	}
	return cluster, nil
}

// machineOwner returns the owner reference to a Machine in any API version, or nil.
func machineOwner(obj client.Object) *metav1.OwnerReference {
	for _, ref := range obj.GetOwnerReferences() {
		gv, err := schema.ParseGroupVersion(ref.APIVersion)
		if err == nil && gv.Group == clusterv1.GroupVersion.Group && ref.Kind == "Machine" {
			return &ref
		}
	}
	return nil
}

func waitIfNotFound(err error, reason, description string) error {
	if apierrors.IsNotFound(err) {
		return conditions.Waiting(reason, "waiting for "+description+" to exist", 0)
	}
	return fmt.Errorf("getting %s: %w", description, err)
}
