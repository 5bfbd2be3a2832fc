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
	// DataFinalizer protects the PVCs, key pairs and identity of a cluster from accidental deletion.
	DataFinalizer = "k0smotron.io/data"
	// BlockMoveAnnotation prevents clusterctl from moving the object's Cluster.
	BlockMoveAnnotation = "clusterctl.cluster.x-k8s.io/block-move"
	// DeleteForMoveAnnotation is set by clusterctl, in place of all other annotations, before it deletes a moved object.
	DeleteForMoveAnnotation = "clusterctl.cluster.x-k8s.io/delete-for-move"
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
