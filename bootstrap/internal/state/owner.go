// SPDX-License-Identifier: Apache-2.0

package state

import (
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// MachinePoolKind is the kind of Cluster API's MachinePool.
const MachinePoolKind = "MachinePool"

// Owner is the Machine or MachinePool that uses the bootstrap data.
type Owner struct {
	client.Object

	// Kind is Machine or MachinePool.
	Kind string
	// ClusterName is the name of the owner's Cluster.
	ClusterName string
	// ConfigRef is the bootstrap config that the owner uses.
	ConfigRef clusterv1.ContractVersionedObjectReference
	// Version is the version in the owner's spec. It may be empty.
	Version string
	// InfrastructureKind is the kind of the infrastructure machine or machine pool.
	InfrastructureKind string
	// DataSecretName is empty until Cluster API has copied it from the config's status.
	DataSecretName string
	// ProviderID is empty until the machine is provisioned, and always for a MachinePool.
	ProviderID string
	// Joined is true if the Machine has ever joined the cluster. It is always false for a MachinePool, which can grow.
	Joined bool
	// NodeName is empty until Cluster API has matched a Node to the Machine.
	NodeName string
	// Outdated is true if Cluster API reports that the Machine is waiting for a rollout.
	Outdated bool
}

// PoolOwner returns the Owner for a MachinePool.
func PoolOwner(pool *clusterv1.MachinePool) Owner {
	template := pool.Spec.Template.Spec
	return Owner{
		Object: pool, Kind: MachinePoolKind, ClusterName: pool.Spec.ClusterName, Version: template.Version,
		InfrastructureKind: template.InfrastructureRef.Kind, ConfigRef: template.Bootstrap.ConfigRef,
		DataSecretName: ptr.Deref(template.Bootstrap.DataSecretName, ""),
	}
}

// MachineOwner returns the Owner for a Machine.
func MachineOwner(machine *clusterv1.Machine) Owner {
	joined := machine.Status.NodeRef.IsDefined()
	if contract.IsControlPlaneMachine(machine) {
		// A controller may have no Node. Its conditions show current membership, and the annotation past membership.
		joined = joined || contract.HasJoined(machine) || contract.MemberOf(machine).Membership != ""
	}
	return Owner{
		Object: machine, Kind: "Machine", ClusterName: machine.Spec.ClusterName, Version: machine.Spec.Version,
		InfrastructureKind: machine.Spec.InfrastructureRef.Kind, ConfigRef: machine.Spec.Bootstrap.ConfigRef,
		DataSecretName: ptr.Deref(machine.Spec.Bootstrap.DataSecretName, ""),
		ProviderID:     machine.Spec.ProviderID, Joined: joined, NodeName: machine.Status.NodeRef.Name,
		Outdated: meta.IsStatusConditionFalse(machine.Status.Conditions, clusterv1.MachineUpToDateCondition),
	}
}

// IsPool reports whether the owner is a MachinePool.
func (o Owner) IsPool() bool { return o.Kind == MachinePoolKind }

// IsDeleting reports whether the owner exists and is being deleted.
func (o Owner) IsDeleting() bool { return o.Object != nil && !o.GetDeletionTimestamp().IsZero() }

// MachineName returns the name of the Machine, or "" for a MachinePool, whose instances share their bootstrap data.
func (o Owner) MachineName() string {
	if o.IsPool() {
		return ""
	}
	return o.GetName()
}

// String returns the kind and name for use in messages.
func (o Owner) String() string { return o.Kind + " " + o.GetName() }
