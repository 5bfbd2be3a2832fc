// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// VolumeState describes the data in an etcd volume. It is recorded on the PersistentVolumeClaim, in
// [stored.Volume], so that it survives the deletion of the member's StatefulSet.
//
//	Missing   → Active      the StatefulSet controller creates the claim
//	Missing   → Restoring   a restore creates the claim
//	Restoring → Active      the snapshot is restored for a new cluster
//	Restoring → Survivor    the snapshot is restored for an existing cluster
//	Active    → Stopped     a quorum recovery starts from another member
//	Stopped   → Abandoned   that recovery completes
//	Stopped   → Active      that recovery is canceled
//	Active    → Survivor    a quorum recovery starts from this member (also from Stopped and Abandoned)
//	Survivor  → Active      that recovery completes
type VolumeState string

const (
	// VolumeMissing means that the claim does not exist.
	VolumeMissing VolumeState = ""
	// VolumeActive is the state of a regular member's volume, and of a claim without the annotation.
	VolumeActive VolumeState = "Active"
	// VolumeRestoring means that the volume is waiting for a snapshot. Its member must not run.
	VolumeRestoring VolumeState = "Restoring"
	// VolumeSurvivor means that etcd restarts from this volume as a single-member cluster.
	VolumeSurvivor VolumeState = "Survivor"
	// VolumeStopped means that the member must not run while etcd recovers from another volume.
	VolumeStopped VolumeState = "Stopped"
	// VolumeAbandoned means that etcd has recovered without this volume. It is retained because it may contain writes
	// that the survivor lacked.
	VolumeAbandoned VolumeState = "Abandoned"
)

// Volume is the data volume of an etcd member. The zero value is a missing volume.
type Volume struct {
	Claim *corev1.PersistentVolumeClaim
	State VolumeState
	// Snapshot is the snapshot for which a restore created the volume, or "".
	Snapshot string
	// Protected reports whether the claim has [contract.DataFinalizer], which marks the current data of an initialized
	// cluster. Volumes left behind by a move or by a deleted Cluster are not protected.
	Protected bool
	// Deleting reports whether the claim has a deletion timestamp.
	Deleting bool
	// MovedBy is the UID of the control plane that uploaded the data for a move, or "".
	MovedBy types.UID
}

// VolumeOf returns the volume for a claim, which may be nil. An unknown state is treated as [VolumeAbandoned].
func VolumeOf(claim *corev1.PersistentVolumeClaim) Volume {
	if claim == nil {
		return Volume{}
	}
	recorded, err := stored.Volume.Read(claim)
	current := cmp.Or(VolumeState(recorded.State), VolumeActive)
	if err != nil ||
		!slices.Contains([]VolumeState{VolumeActive, VolumeRestoring, VolumeSurvivor, VolumeStopped}, current) {
		current = VolumeAbandoned
	}
	return Volume{
		Claim: claim, State: current, Snapshot: recorded.Snapshot,
		MovedBy:   types.UID(claim.Annotations[controlplanev1.MovedAwayAnnotation]),
		Protected: slices.Contains(claim.Finalizers, contract.DataFinalizer), Deleting: !claim.DeletionTimestamp.IsZero(),
	}
}

// Annotations returns the annotation that records a transition to the state next.
func (v Volume) Annotations(next VolumeState) map[string]string {
	recorded := stored.VolumeRecord{State: string(next), Snapshot: v.Snapshot}
	return map[string]string{stored.Volume.Key: stored.Volume.Encode(recorded)}
}

// HasData reports whether the volume may contain data and is not being deleted.
func (v Volume) HasData() bool {
	return v.State != VolumeMissing && v.State != VolumeRestoring && !v.Deleting
}

// RestoredFrom returns the snapshot that was completely restored into the volume, or "".
func (v Volume) RestoredFrom() string {
	if v.State == VolumeRestoring {
		return ""
	}
	return v.Snapshot
}

// canStartFrom reports whether a StatefulSet may be created for a volume that has none. Only a new control plane
// adopts unprotected volumes: for an initialized cluster they contain outdated data.
func (s *State) canStartFrom(v Volume) bool {
	return (v.State == VolumeActive || v.State == VolumeSurvivor) && (v.Protected || s.IsNew() && !v.Deleting)
}

// SmallestClaim returns the claim that limits the size of the etcd database, or nil. It ignores leftover volumes.
func (s *State) SmallestClaim() *corev1.PersistentVolumeClaim {
	var smallest *corev1.PersistentVolumeClaim
	for _, m := range s.Etcd.Members {
		v := m.Volume
		if v.State == VolumeMissing || m.StatefulSet == nil && (v.Deleting || s.Initialized() && !v.Protected) {
			continue
		}
		if smallest == nil || v.Claim.Spec.Resources.Requests.Storage().Cmp(*smallest.Spec.Resources.Requests.Storage()) < 0 {
			smallest = v.Claim
		}
	}
	return smallest
}
