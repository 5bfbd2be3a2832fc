// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// Host is the state of spec.remoteHostCluster.
type Host struct {
	// Kubeconfig is empty if it is missing or invalid.
	Kubeconfig []byte
	// Access is the Secret in the management cluster that keeps the kubeconfig and Record.
	Access *corev1.Secret
	Record HostRecord
	// Err is set if there is no connection. The remaining fields are then unknown.
	Err error
	// Owner is the ConfigMap on the host that owns the cluster's objects there.
	Owner *corev1.ConfigMap
	// Conflict names an object on the host that has one of the cluster's names but belongs to something else.
	Conflict string
	// Storage is the storage ID of the cluster on the host. It is only read if the Cluster does not own the objects.
	Storage string

	// Sources are the Secrets and ConfigMaps to copy to the host, and SourcesErr describes those that cannot be copied.
	Sources    []HostSource
	SourcesErr error
	// Referenced are the user's objects that pods need, whether or not they exist.
	Referenced []desired.Reference
	// Copies are the cluster's copies on the host.
	Copies []client.Object
}

// KeyHostCluster in the owner ConfigMap is the UID of the Cluster. Any other value blocks all changes on the host.
const KeyHostCluster = "cluster-uid"

// HostRecord identifies the host of a Cluster, and describes how to clean it up.
type HostRecord struct {
	ClusterUID string `json:"clusterUID"`
	// SecretUID is the UID of the access Secret itself, which differs in a restored copy.
	SecretUID string `json:"secretUID,omitempty"`
	// OwnerUID is the UID of the owner ConfigMap, which identifies the host. It is set once that ConfigMap exists.
	OwnerUID string `json:"ownerUID,omitempty"`
	// DeleteVolumes is the value of spec.storage.etcd.autoDeletePVCs.
	DeleteVolumes bool `json:"deleteVolumes"`
}

// HostSource is an object to copy, with the owners of its existing copy.
type HostSource struct {
	Object client.Object
	Owners []metav1.OwnerReference
}

// HostStatus describes the relationship between a Cluster and its host.
type HostStatus int

const (
	// HostReady means that the pods run in the management cluster, or on a reachable host where the Cluster owns them.
	HostReady HostStatus = iota
	// HostUnreachable means that the state of the host is unknown.
	HostUnreachable
	// HostUnused means that the Cluster has not created anything on the host yet.
	HostUnused
	// HostChanged means that the Cluster last used another host, or that its owner ConfigMap was deleted.
	HostChanged
	// HostInUse means that the cluster's names on the host belong to another Cluster or application.
	HostInUse
)

// HostStatus returns the status of the host. Child objects are only read if it is [HostReady].
func (s *State) HostStatus() HostStatus {
	switch h := s.Host; {
	case h == nil:
		return HostReady
	case h.Err != nil:
		return HostUnreachable
	case h.Conflict != "", h.Owner != nil && h.ClusterUID() != string(s.Cluster.UID):
		return HostInUse
	case h.Owner != nil && (h.Record.OwnerUID == "" || h.Record.OwnerUID == string(h.Owner.UID)):
		return HostReady
	case s.IsNew() && h.Record.OwnerUID == "":
		return HostUnused
	default:
		return HostChanged
	}
}

// ClusterUID returns the UID of the Cluster that owns the objects on the host, or "".
func (h *Host) ClusterUID() string {
	if h.Owner == nil {
		return ""
	}
	return h.Owner.Data[KeyHostCluster]
}

// HostAdoptionToken returns the value of [controlplanev1.AdoptHostAnnotation] that makes the Cluster use the host, or "" if the
// host has the objects of a different cluster. The value changes with each adoption, so a reapplied annotation has no effect.
func (s *State) HostAdoptionToken() string {
	switch h := s.Host; {
	case s.HostStatus() == HostChanged:
		return cmp.Or(h.Record.OwnerUID, string(s.Cluster.UID))
	case s.HostStatus() == HostInUse && h.Conflict == "" && s.Initialized() && h.Storage == s.Identity.Storage:
		return h.ClusterUID()
	default:
		return ""
	}
}

// DeletionSkipsHost reports whether the control plane is being deleted and has nothing to clean up on its host, or the
// user has abandoned the host.
func (s *State) DeletionSkipsHost() bool {
	switch status := s.HostStatus(); {
	case !s.Deleting() || status == HostReady:
		return false
	case !s.Cluster.Deleting,
		status == HostUnused,
		status == HostInUse,
		s.HasAnnotation(controlplanev1.AbandonHostAnnotation):
		return true
	default: // The deletion removes the identity, then the owner on the host, and then the access Secret.
		return s.IdentitySecret == nil && (status == HostChanged || s.Host.Access == nil)
	}
}
