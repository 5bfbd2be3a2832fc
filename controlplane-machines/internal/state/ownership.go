// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// Ownership contains the objects that determine whether a control plane may act on a cluster.
type Ownership struct {
	ControlPlane *controlplanev1.K0sControlPlane
	// Cluster is the Cluster in the owner reference or the label of the control plane. If it does not exist, it has only
	// a namespace and a name.
	Cluster *clusterv1.Cluster
	// Machines are all control plane Machines of the Cluster, regardless of their owner.
	Machines []*clusterv1.Machine
	// Recovery is the recovery Secret, or nil.
	Recovery *corev1.Secret
}

// ClusterExists reports whether the Cluster exists.
func (o Ownership) ClusterExists() bool { return o.Cluster.UID != "" }

// OwnerName returns the name of the Cluster in the owner references of an object, or "".
func OwnerName(object metav1.Object) string {
	for _, owner := range object.GetOwnerReferences() {
		if owner.Kind == clusterv1.ClusterKind && strings.HasPrefix(owner.APIVersion, clusterv1.GroupVersion.Group+"/") {
			return owner.Name
		}
	}
	return ""
}

// CheckIdentity returns an error if the identity on any of the objects is unreadable.
func (o Ownership) CheckIdentity() error {
	err := identity.Check(o.Cluster, o.ControlPlane, o.Recovery)
	for _, machine := range o.Machines {
		err = cmp.Or(err, identity.Format().Check(machine))
	}
	return err
}

// CopyOf describes the Cluster from which the objects were copied, or returns "". children is true if the copy includes
// child objects, and therefore probably the infrastructure objects of the original.
func (o Ownership) CopyOf() (original string, children bool) {
	if o.HasRecovery() {
		return "", false
	}
	records := append(make([]identity.Record, 0, len(o.Machines)+1), identity.Stored(o.Recovery))
	for _, machine := range o.Machines {
		records = append(records, identity.Annotated(machine))
	}
	return identity.CopyOf(o.Cluster, identity.Annotated(o.ControlPlane), records...), o.anyCopied(records...)
}

func (o Ownership) anyCopied(children ...identity.Record) bool {
	return identity.CopyOf(o.Cluster, identity.Record{}, children...) != ""
}

// IsRestored reports whether any of the objects is [identity.Restored].
func IsRestored[T metav1.Object](cluster *clusterv1.Cluster, objects ...T) bool {
	return slices.ContainsFunc(objects, func(object T) bool {
		return identity.Annotated(object).Classify(cluster) == identity.Restored
	})
}

// HasRecovery reports whether the recovery Secret describes this cluster.
func (o Ownership) HasRecovery() bool {
	stored := identity.Stored(o.Recovery)
	return stored.Initialized() && stored.Describes(o.Cluster) && !identity.OwnedByEarlier(o.Cluster, o.Recovery)
}

// LacksRecords reports whether the control plane must take the identity of its cluster from the recovery Secret.
func (o Ownership) LacksRecords() bool {
	stored, annotated := identity.Stored(o.Recovery), Identity(o.ControlPlane, o.Cluster)
	return o.HasRecovery() && (stored.Storage != annotated.Storage || !maps.Equal(stored.Keys, annotated.Keys))
}

// Partition returns the Machines that belong to the control plane, and the names of the others. The control plane that
// the Cluster references also gets the Machines of its predecessors.
func (o Ownership) Partition() (own []*clusterv1.Machine, foreign []string) {
	for _, machine := range o.Machines {
		inherited := o.ControlPlane.IsReferencedBy(o.Cluster) && isAdoptable(machine)
		if (inherited || IsOwned(machine, o.ControlPlane)) && !o.anyCopied(identity.Annotated(machine)) {
			own = append(own, machine)
		} else {
			foreign = append(foreign, machine.Name)
		}
	}
	return own, foreign
}

// isAdoptable reports whether a K0sControlPlane has managed the Machine, and no other kind of controller does now.
func isAdoptable(machine *clusterv1.Machine) bool {
	if owner := metav1.GetControllerOfNoCopy(machine); owner != nil {
		return owner.Kind == "K0sControlPlane"
	}
	return metav1.HasAnnotation(machine.ObjectMeta, identity.Annotation) ||
		metav1.HasAnnotation(machine.ObjectMeta, contract.LeaveHookAnnotation)
}

// IsController reports whether a Machine is part of a control plane, even if its labels were removed.
func IsController(machine *clusterv1.Machine) bool {
	return contract.IsControlPlaneMachine(machine) || isAdoptable(machine)
}

// IsOwned reports whether a Machine belongs to the control plane. The controller reference takes precedence, because
// labels can be removed. A Machine without a controller, as after a restore from a backup, is matched by its labels.
func IsOwned(machine *clusterv1.Machine, controlPlane *controlplanev1.K0sControlPlane) bool {
	if owner := metav1.GetControllerOfNoCopy(machine); owner != nil {
		return owner.UID == controlPlane.UID
	}
	return contract.IsControlPlaneMachine(machine) &&
		machine.Labels[clusterv1.MachineControlPlaneNameLabel] == contract.MachineNameValue(controlPlane.Name)
}

// RecordedClusterUID returns the recorded UID of the workload cluster's kube-system namespace, or "" if there is none
// yet.
func RecordedClusterUID(object metav1.Object, cluster *clusterv1.Cluster) types.UID {
	return types.UID(Identity(object, cluster).Storage)
}

// Identity returns the record on a control plane. If there is none, or it is from the manifest of another Cluster, the
// result only identifies the Cluster.
func Identity(controlPlane metav1.Object, cluster *clusterv1.Cluster) identity.Record {
	if annotated := identity.Annotated(controlPlane); annotated.Describes(cluster) {
		return annotated
	}
	return identity.For(cluster)
}
