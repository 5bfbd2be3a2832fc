// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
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

// CopiedFrom returns the namespace from which the objects were copied, or "". children is true if the copy includes
// child objects, and therefore probably the infrastructure objects of the original.
func (o Ownership) CopiedFrom() (namespace string, children bool) {
	if o.HasRecovery() {
		return "", false
	}
	if o.Recovery != nil {
		namespace = copiedFrom(o.Cluster, o.Recovery)
	}
	for _, machine := range o.Machines {
		namespace = cmp.Or(namespace, copiedFrom(o.Cluster, machine))
	}
	return cmp.Or(namespace, copiedFrom(o.Cluster, o.ControlPlane)), namespace != ""
}

// copiedFrom ignores the origin of a manifest that is reused for a Cluster with another name, because that Cluster
// shares no child objects with the original.
func copiedFrom(cluster *clusterv1.Cluster, object metav1.Object) string {
	namespace, rest, _ := strings.Cut(object.GetAnnotations()[contract.OriginAnnotation], "/")
	if namespace == cluster.Namespace || !strings.HasPrefix(rest, cluster.Name+"/") {
		return ""
	}
	return limits.Line(namespace)
}

// IsRestored reports whether any of the objects was created for an earlier Cluster with the same namespace and name.
// Such an object comes from a backup or a move, so it may not reflect everything that has happened to the cluster.
func IsRestored[T metav1.Object](cluster *clusterv1.Cluster, objects ...T) bool {
	return slices.ContainsFunc(objects, func(object T) bool {
		uid, found := strings.CutPrefix(
			object.GetAnnotations()[contract.OriginAnnotation], cluster.Namespace+"/"+cluster.Name+"/")
		return found && uid != string(cluster.UID)
	})
}

// HasRecovery reports whether the recovery Secret describes this cluster. A Secret that awaits garbage collection
// belongs to a deleted Cluster.
func (o Ownership) HasRecovery() bool {
	return o.Recovery != nil && RecordedClusterUID(o.Recovery, o.Cluster) != "" &&
		(metav1.GetControllerOfNoCopy(o.Recovery) == nil || metav1.IsControlledBy(o.Recovery, o.Cluster))
}

// LacksRecords reports whether the control plane must take the identity of its cluster from the recovery Secret.
func (o Ownership) LacksRecords() bool {
	return o.HasRecovery() && slices.ContainsFunc([]string{contract.ClusterUIDAnnotation, contract.KeysAnnotation},
		func(key string) bool {
			stored := o.Recovery.Annotations[key]
			return stored != "" && stored != o.ControlPlane.Annotations[key]
		})
}

// Partition returns the Machines that belong to the control plane, and the names of the others. The control plane that
// the Cluster references also gets the Machines of its predecessors.
func (o Ownership) Partition() (own []*clusterv1.Machine, foreign []string) {
	for _, machine := range o.Machines {
		inherited := o.ControlPlane.IsReferencedBy(o.Cluster) && isAdoptable(machine)
		if (inherited || IsOwned(machine, o.ControlPlane)) && copiedFrom(o.Cluster, machine) == "" {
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
	return metav1.HasAnnotation(machine.ObjectMeta, contract.OriginAnnotation) ||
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
	return types.UID(Recorded(object, cluster, contract.ClusterUIDAnnotation))
}

// Recorded returns the value stored in an annotation of the control plane or the recovery Secret. It returns "" if the
// value was recorded for a different Cluster, as in a copied manifest.
func Recorded(object metav1.Object, cluster *clusterv1.Cluster, annotation string) string {
	value, found := strings.CutPrefix(object.GetAnnotations()[annotation], FormatRecord(cluster, ""))
	if !found {
		return ""
	}
	return value
}

// FormatRecord returns the annotation value from which [Recorded] reads value.
func FormatRecord(cluster *clusterv1.Cluster, value string) string {
	return contract.ClusterHash(client.ObjectKeyFromObject(cluster)) + "/" + value
}
