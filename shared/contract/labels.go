// SPDX-License-Identifier: Apache-2.0

package contract

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// Labels and annotations of ours, all of them. A key that existing k0smotron installations know keeps their meaning.
const (
	// MachineNameLabel is on workload Nodes; its value is the name of the Machine behind the Node. The bootstrap data
	// registers it, and the node-identity controller finds Nodes by it.
	MachineNameLabel = "k0smotron.io/machine-name"
	// JoinInfoLabel is on the Secret <cluster>-k0s-join; its value is empty. Bootstrap watches Secrets by it.
	JoinInfoLabel = "k0smotron.io/join-info"
	// RoleLabel is on children of a control plane; its value is the part they play ("etcd", "controller").
	RoleLabel = "k0smotron.io/role"
	// IdentityAnnotation is on a hosted control plane that has been initialised: what makes its cluster this one and no
	// other, as JSON. It survives moves and restores, which a status does not.
	IdentityAnnotation = "k0smotron.io/identity"
	// ClusterUIDAnnotation is on a control plane on machines once its cluster is up: the name of its Cluster, a slash,
	// and the UID of the namespace kube-system there.
	ClusterUIDAnnotation = "k0smotron.io/cluster-uid"
	// KeysAnnotation is on a control plane on machines: the fingerprints of the keys of its CAs and ServiceAccounts, as
	// "<purpose>=<fingerprint>" with spaces between them.
	KeysAnnotation = "k0smotron.io/keys"
	// EndpointAnnotation is on a control plane on machines once its cluster is up: the host and port that its machines use.
	EndpointAnnotation = "k0smotron.io/endpoint"
	// DatabaseAnnotation is on a control plane on machines that run no etcd: a fingerprint of where its data are.
	DatabaseAnnotation = "k0smotron.io/database"
	// NewStartAnnotation is put on a hosted control plane by a person who wants a new, empty cluster in the place of one
	// whose data are lost. Its value names that storage, so it cannot be meant for another.
	ReinitializeAnnotation = "k0smotron.io/reinitialize"
	// GoOnFromAnnotation is put on a hosted control plane by a person who gives up all members of its etcd but one: its value is
	// the name of that one's pod.
	RecoverFromAnnotation = "k0smotron.io/etcd-recover-from"
	// EtcdStartAnnotation is on the StatefulSet and the volume claim of a member of etcd meanwhile, and stays on those of members
	// that were given up. Its value is EtcdStopped, EtcdGivenUp, EtcdAlone or EtcdRestored.
	EtcdStartAnnotation = "k0smotron.io/etcd-start"
	// InputsHashAnnotation is on what runs pods of a hosted control plane: the hash of what they were rendered from. While
	// it is equal, a newer release of the provider leaves them as they are.
	InputsHashAnnotation = "k0smotron.io/inputs-hash"
	// RenderingAnnotation is beside it where no Secret holds the rendering: the pod template as it was rendered.
	RenderingAnnotation = "k0smotron.io/rendering"
	// ServedImageAnnotation is on the StatefulSet of etcd: the image that served its data before the one that it runs next.
	ServedImageAnnotation = "k0smotron.io/served-image"
	// LeavingAnnotation is on the StatefulSet of a member of etcd that is removed: what is left of it afterwards can go.
	LeavingAnnotation = "k0smotron.io/etcd-leaving"
	// BackupAnnotation is put on a hosted control plane by a person who wants a snapshot now.
	BackupAnnotation = "k0smotron.io/backup"
	// MoveAnnotation is put on a hosted control plane by a person who wants to move it to another management cluster.
	MoveAnnotation = "k0smotron.io/move"
	// MovedDataAnnotation is on it from when that can be done: the snapshot with all its data.
	MovedDataAnnotation = "k0smotron.io/moved-data"
	// SnapshotsAnnotation is on the pods of a backup: the place that keeps the snapshot.
	SnapshotsAnnotation = "k0smotron.io/snapshots"
	// RestoreAnnotation is put on a hosted control plane by a person whose etcd has lost its data: its value is the snapshot that
	// replaces them, as the status names it.
	RestoreAnnotation = "k0smotron.io/restore"
	// RestoredAnnotation is on the volume claim of a member of etcd that was filled from a snapshot: its name.
	RestoredAnnotation = "k0smotron.io/restored"
	// SnapshotAnnotation is beside it from the beginning: the snapshot that the volume was made for.
	SnapshotAnnotation = "k0smotron.io/snapshot"
	// DataFinalizer is on the volume claim of a hosted cluster that has data. Who deletes the claim does not lose them.
	DataFinalizer = "k0smotron.io/data"
	// AppliedConfigAnnotation is on a control plane: the fingerprint of the cluster-wide configuration applied last, and
	// ":reconciled" once k0s has taken it.
	AppliedConfigAnnotation = "k0smotron.io/applied-cluster-config"
	// BlockMoveAnnotation is clusterctl's: while an object has it, clusterctl does not move its Cluster.
	BlockMoveAnnotation = "clusterctl.cluster.x-k8s.io/block-move"
	// DeleteForMoveAnnotation is clusterctl's, too: it takes the place of all annotations of an object that works elsewhere from now on.
	DeleteForMoveAnnotation = "clusterctl.cluster.x-k8s.io/delete-for-move"
)

// Values of EtcdStartAnnotation.
const (
	// EtcdStopped keeps a member from running, so that etcd can go on without it, and EtcdGivenUp when it has.
	EtcdStopped   = "stopped"
	EtcdAbandoned = "abandoned"
	// EtcdAlone starts a member as the only one of its etcd.
	EtcdForceNewCluster = "force-new-cluster"
	// EtcdRestored is on a volume claim alone: the data come from a snapshot, and know no other member.
	EtcdRestored = "restored"
)

// ClusterLabels returns the labels every child of a Cluster carries. Caches and clusterctl move rely on them.
func ClusterLabels(clusterName string) map[string]string {
	return map[string]string{clusterv1.ClusterNameLabel: clusterName}
}

// IsWatched tells whether a manager with the flag --watch-filter serves the object; without a filter it serves all. It
// must be asked in the pass, too: events of other objects lead to all of them.
func IsWatched(object metav1.Object, filter string) bool {
	return filter == "" || object.GetLabels()[clusterv1.WatchLabel] == filter
}
