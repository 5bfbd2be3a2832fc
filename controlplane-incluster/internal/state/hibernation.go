// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
)

// With spec.replicas 0, a control plane hibernates:
//
//  1. The k0s Deployment is scaled to zero (K0sReplicas).
//  2. When the k0s pods are gone, the etcd StatefulSets are scaled to zero (EtcdScaledToZero).
//  3. Backups are suspended, and etcd membership changes and rollouts are paused (ScaledToZero).
//  4. EndpointReady, EtcdClusterHealthy, ControlPlaneComponentsHealthy and therefore Available are False with the
//     reason Hibernated (ScaledToZero).
//
// Volumes, Services and Secrets are retained. Preparing a clusterctl move stops the control plane in the same way.

// RetainedEtcdSize returns the number of etcd members from before a hibernation, or 0 if the spec determines the number.
// It applies to whichever value of spec.replicas wakes the control plane, until that value changes again.
func (s *State) RetainedEtcdSize() int {
	if !s.Initialized() || s.ControlPlane.Spec.Storage.Etcd.Replicas != nil {
		return 0
	}
	text := cmp.Or(s.IdentitySecret, &corev1.Secret{}).Data[stored.EtcdSize.Key]
	recorded, _ := stored.EtcdSize.Decode(string(text)) // CheckRecords reports the error.
	members := recorded.Members
	switch {
	case s.SpecReplicas() == 0:
		// Members can be missing during a restore or a move, so the recorded number never decreases.
		members = max(members, len(s.MembersWhere(func(m *Member) bool {
			return m.Enabled() && m.Volume.State != VolumeRestoring
		})))
	case recorded.Replicas != 0 && recorded.Replicas != s.SpecReplicas():
		return 0
	}
	if members > 1 {
		return 3 // Two or four members mean that a membership change was interrupted.
	}
	return max(0, members)
}

// SpecReplicas returns spec.replicas, which defaults to 1.
func (s *State) SpecReplicas() int32 { return ptr.Deref(s.ControlPlane.Spec.Replicas, 1) }

// ScaledToZero reports whether the control plane must not run, because of hibernation or a move. A hibernated control
// plane wakes up while workers are being deleted, because Cluster API needs the API server to drain their Nodes.
// Cluster.Workers only lists workers that block the deletion of the control plane.
func (s *State) ScaledToZero() bool {
	neededByWorkers := s.Cluster.MachineDeleting || len(s.Cluster.Workers) > 0
	return s.SpecReplicas() == 0 && !neededByWorkers || s.IsMoveSource()
}

// K0sReplicas returns the desired number of k0s pods.
func (s *State) K0sReplicas() int32 {
	if s.ScaledToZero() || s.StoppedForRollback() {
		return 0
	}
	if s.K0s.Revision.SingleNode() {
		return 1 // Several pods that must share a Node could never be drained one at a time.
	}
	return max(1, s.SpecReplicas())
}

// EtcdScaledToZero reports whether all etcd members must be stopped. etcd stops last: the API server needs it to shut
// down cleanly, and a move needs it for the final snapshot.
func (s *State) EtcdScaledToZero() bool {
	return s.ScaledToZero() && len(s.K0s.Pods) == 0 && (!s.IsMoveSource() || s.ReadyToMove())
}
