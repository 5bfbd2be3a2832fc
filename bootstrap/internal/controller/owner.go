// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// owner is what boots with the bootstrap data: a Machine, or a MachinePool with any number of machines.
type owner struct {
	client.Object

	kind    string
	cluster string
	version string
	// infrastructure is the kind of the infrastructure machine.
	infrastructure string
	// dataSecret is the Secret that core has told the owner to boot with; empty until it has.
	dataSecret string
	// providerID is what the infrastructure provider calls the machine; empty while it does not exist, and for pools.
	providerID string
	// joined is true once the Machine has been a part of the cluster. A MachinePool never has: another machine may come.
	joined bool
	// node is the Node that core has found for the Machine; empty until it has.
	node string
}

const machinePoolKind = "MachinePool"

func (o owner) isPool() bool { return o.kind == machinePoolKind }

// machineName is the name by which the Node of a Machine is known; empty for the machines of a MachinePool, which share
// their bootstrap data.
func (o owner) machineName() string {
	if o.isPool() {
		return ""
	}
	return o.GetName()
}

// ownerOf waits while core has not set the reference.
func ownerOf(ctx context.Context, from client.Reader, object client.Object) (owner, error) {
	for _, ref := range object.GetOwnerReferences() {
		if ref.Kind != machinePoolKind ||
			schema.FromAPIVersionAndKind(ref.APIVersion, "").Group != clusterv1.GroupVersion.Group {
			continue
		}
		if _, controller := object.(*bootstrapv1.K0sControllerConfig); controller {
			return owner{}, conditions.Waiting(bootstrapv1.UnsupportedOwnerReason, "MachinePool "+ref.Name+
				" owns this config, but a controller is a Machine of its own: use a K0sControlPlane", 0)
		}
		pool := &clusterv1.MachinePool{}
		err := from.Get(ctx, client.ObjectKey{Namespace: object.GetNamespace(), Name: ref.Name}, pool)
		if apierrors.IsNotFound(err) {
			err = conditions.Waiting(contract.WaitingForMachine, "waiting for MachinePool "+ref.Name+" to exist", 0)
		} else if err != nil {
			err = fmt.Errorf("getting MachinePool %s: %w", ref.Name, err)
		}
		return ownedByPool(pool), err
	}
	machine, err := contract.OwnerMachine(ctx, from, object)
	if err != nil {
		return owner{}, err
	}
	return ownedByMachine(machine), nil
}

func ownedByPool(pool *clusterv1.MachinePool) owner {
	template := pool.Spec.Template.Spec
	return owner{
		Object: pool, kind: machinePoolKind, cluster: pool.Spec.ClusterName, version: template.Version,
		infrastructure: template.InfrastructureRef.Kind, dataSecret: deref(template.Bootstrap.DataSecretName),
	}
}

func ownedByMachine(machine *clusterv1.Machine) owner {
	joined := machine.Status.NodeRef.IsDefined()
	if contract.IsControlPlaneMachine(machine) {
		// Its conditions tell what it is now, the annotation that it has been a member.
		joined = joined || contract.HasJoined(machine) || machine.Annotations[contract.WasMemberAnnotation] != ""
	}
	return owner{
		Object: machine, kind: "Machine", cluster: machine.Spec.ClusterName, version: machine.Spec.Version,
		infrastructure: machine.Spec.InfrastructureRef.Kind,
		dataSecret:     deref(machine.Spec.Bootstrap.DataSecretName), providerID: machine.Spec.ProviderID, joined: joined,
		node: machine.Status.NodeRef.Name,
	}
}

func deref(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
