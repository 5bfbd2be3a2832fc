// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Class is the relation between a [Record] and the Cluster with which it was found.
type Class string

const (
	// New means that there is no record, or that it is from a manifest that was reused for a Cluster with another name.
	New Class = "New"
	// Same means that the record was created for this Cluster object.
	Same Class = "Same"
	// Restored means that the record was created for an earlier Cluster object with the same namespace and name. It comes
	// from a backup or a move, so it may not reflect everything that has happened to the cluster.
	Restored Class = "Restored"
	// Copied means that the record was created for a Cluster with the same name in another namespace, which may be running.
	Copied Class = "Copied"
)

// UnknownOriginal is the result of [CopyOf] if the copied objects do not name their origin.
const UnknownOriginal = "another Cluster"

// Classify compares the record with the namespace, name and UID of a Cluster.
func (r Record) Classify(cluster metav1.Object) Class {
	switch own := r.Describes(cluster); {
	case own && r.UID == cluster.GetUID():
		return Same
	case own:
		return Restored
	case r.Cluster == hash(r.Namespace, cluster.GetName()):
		return Copied
	default:
		return New
	}
}

// Describes reports whether the record is [Same] or [Restored]. No other record may be used.
func (r Record) Describes(cluster metav1.Object) bool { return r.Cluster == For(cluster).Cluster }

// CopyOf describes the Cluster from which a control plane or its child objects were copied, or returns "". A reused
// manifest contains no child objects, so a child with the record of any other Cluster is a copy.
func CopyOf(cluster metav1.Object, controlPlane Record, children ...Record) string {
	for _, found := range append([]Record{controlPlane}, children...) {
		if found.Classify(cluster) == Copied {
			return "Cluster " + limits.Line(found.Namespace) + "/" + cluster.GetName()
		}
	}
	if slices.ContainsFunc(children, func(r Record) bool { return r.Cluster != "" && !r.Describes(cluster) }) {
		return UnknownOriginal
	}
	return ""
}

// OwnedByEarlier reports whether an object belongs to a deleted Cluster with the same name, and awaits garbage collection.
func OwnedByEarlier(cluster, object metav1.Object) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(owner metav1.OwnerReference) bool {
		return owner.Kind == clusterv1.ClusterKind && owner.UID != cluster.GetUID()
	})
}
