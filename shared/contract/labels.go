// SPDX-License-Identifier: Apache-2.0

package contract

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// Labels, annotations and finalizers. Keys that upstream k0smotron also uses have the same meaning here.
const (
	// MachineNameLabel on a workload Node identifies its Machine; see MachineNameValue. The kubelet registers the label,
	// and the node identity controller uses it to find the Node.
	MachineNameLabel = "k0smotron.io/machine-name"
	// JoinInfoLabel marks the Secret <cluster>-k0s-join for the bootstrap provider's watch. Its value is empty.
	JoinInfoLabel = "k0smotron.io/join-info"
	// RoleLabel on a child object of a control plane names its component, such as "etcd" or "controller".
	RoleLabel = "k0smotron.io/role"
	// AdoptDatabaseAnnotation is set by the user to let a hosted control plane take over a kine database that contains
	// data. Its value is a token for one database and its current owner, so it cannot affect another database.
	AdoptDatabaseAnnotation = "k0smotron.io/adopt-database"
	// KubeconfigGenerationAnnotation on a hosted k0s pod is the generation of the kubeconfigs that the pod accepts.
	KubeconfigGenerationAnnotation = "k0smotron.io/kubeconfig-generation"
	// ReinitializeAnnotation is set by the user to replace a hosted cluster that has lost its data with an empty one. Its
	// value identifies the lost datastore, so it cannot affect a later one.
	ReinitializeAnnotation = "k0smotron.io/reinitialize"
	// RecoverFromAnnotation is set by the user to recover a hosted etcd from one member and abandon the others. Its value
	// is the name of the surviving member's pod.
	RecoverFromAnnotation = "k0smotron.io/etcd-recover-from"
	// EtcdStartAnnotation on a StatefulSet controls how its etcd member starts during and after a quorum recovery.
	EtcdStartAnnotation = "k0smotron.io/etcd-start"
	// RenderingAnnotation contains the rendered pod template of a workload that does not store it in a Secret.
	RenderingAnnotation = "k0smotron.io/rendering"
	// ServedImageAnnotation on an etcd StatefulSet is the image that ran before the pending image change.
	ServedImageAnnotation = "k0smotron.io/served-image"
	// LeavingAnnotation marks the StatefulSet of an etcd member that is being removed. The member's resources are deleted
	// after it has left etcd.
	LeavingAnnotation = "k0smotron.io/etcd-leaving"
	// MoveAnnotation is set by the user to prepare a hosted control plane for a move to another management cluster.
	MoveAnnotation = "k0smotron.io/move"
	// VolumeStateAnnotation on an etcd PVC records the state of its data as "<state>" or "<state>:<snapshot>".
	VolumeStateAnnotation = "k0smotron.io/volume-state"
	// AdoptHostAnnotation on a hosted control plane makes its Cluster the owner of the objects on the remote host.
	AdoptHostAnnotation = "k0smotron.io/adopt-host"
	// AbandonHostAnnotation completes a deletion without cleaning up an unreachable remote host.
	AbandonHostAnnotation = "k0smotron.io/abandon-host"
	// MovedAwayAnnotation on an etcd PVC is the UID of the control plane that uploaded its data for a move.
	MovedAwayAnnotation = "k0smotron.io/moved-away"
	// DataFinalizer protects the PVCs, key pairs and identity of a cluster from accidental deletion.
	DataFinalizer = "k0smotron.io/data"
	// BlockMoveAnnotation prevents clusterctl from moving the object's Cluster.
	BlockMoveAnnotation = "clusterctl.cluster.x-k8s.io/block-move"
	// DeleteForMoveAnnotation is set by clusterctl, in place of all other annotations, before it deletes a moved object.
	DeleteForMoveAnnotation = "clusterctl.cluster.x-k8s.io/delete-for-move"
)

// Values of EtcdStartAnnotation.
const (
	// EtcdStopped stops a member for a recovery from another member. EtcdAbandoned keeps it stopped afterward.
	EtcdStopped   = "stopped"
	EtcdAbandoned = "abandoned"
	// EtcdForceNewCluster starts a member as the only member of its cluster.
	EtcdForceNewCluster = "force-new-cluster"
)

// ClusterLabels returns the labels every child of a Cluster carries. Caches and clusterctl move rely on them.
func ClusterLabels(clusterName string) map[string]string {
	return map[string]string{clusterv1.ClusterNameLabel: clusterName}
}

// IsWatched reports whether an object matches --watch-filter. An empty filter matches every object. Reconcilers must
// also check it, because watches on related objects bypass the predicate.
func IsWatched(object metav1.Object, filter string) bool {
	return filter == "" || object.GetLabels()[clusterv1.WatchLabel] == filter
}
