// SPDX-License-Identifier: Apache-2.0

package state

import (
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
)

// The phases of a rollback, in order. Each is recorded before it has any effect.
const (
	// PhasePreparing restores the snapshot to a new volume, while the cluster keeps running.
	PhasePreparing = "Preparing"
	// PhaseWaitingForVersion lasts until spec.version has the minor version of the request.
	PhaseWaitingForVersion = "WaitingForVersion"
	// PhaseBackingUp waits for a verified backup of the current data.
	PhaseBackingUp = "BackingUp"
	// PhaseStopping scales k0s and then etcd to zero. It is the last phase that can be canceled.
	PhaseStopping = "Stopping"
	// PhaseSwitching makes the new volume the survivor of a quorum recovery, and then changes the version.
	PhaseSwitching = "Switching"
	// PhaseChecking follows every restore request. It compares Machines and Nodes once the API server responds.
	PhaseChecking = "Checking"
)

// Rollback returns the progress of the active rollback, or the zero value.
func (s *State) Rollback() catalog.Progress { return s.Backup.Restores.Active().Progress }

// StoppedForRollback reports whether k0s must not run, so that no API server outlives its data.
func (s *State) StoppedForRollback() bool {
	return s.Rollback().Phase == PhaseStopping || s.Rollback().Phase == PhaseSwitching
}

// EtcdFrozen reports whether a rollback suspends membership changes, and stops etcd once the k0s pods are gone.
func (s *State) EtcdFrozen() bool { return s.StoppedForRollback() && !s.RollbackSwitched() }

// RollbackSwitched reports whether the active rollback has replaced the cluster's data.
func (s *State) RollbackSwitched() bool {
	target := s.MemberWithClaim(s.Rollback().Target).Volume
	return target.State == VolumeSurvivor || target.State == VolumeActive
}

// MemberWithClaim returns the member whose claim has a UID, or a member without objects.
func (s *State) MemberWithClaim(uid types.UID) *Member {
	for _, m := range s.Etcd.Members {
		if uid != "" && m.Volume.Claim != nil && m.Volume.Claim.UID == uid {
			return m
		}
	}
	return &Member{}
}

// OldestClaim returns the UID of the oldest claim with the cluster's current data, or "".
func (s *State) OldestClaim() types.UID {
	members := s.MembersWhere(func(m *Member) bool { return s.NeedsStatefulSet(m) && m.Volume.State == VolumeActive })
	if len(members) == 0 {
		return ""
	}
	return slices.MinFunc(members, func(a, b *Member) int {
		return a.Volume.Claim.CreationTimestamp.Compare(b.Volume.Claim.CreationTimestamp.Time)
	}).Volume.Claim.UID
}

// RunningMinor returns the lowest Kubernetes minor version that serves the data, or 0.
func (s *State) RunningMinor() int {
	if minors := s.runningMinors(); len(minors) > 0 {
		return slices.Min(minors)
	}
	return 0
}

// DeployedMinor returns the Kubernetes minor version of the Deployment's revision, or 0.
func (s *State) DeployedMinor() int {
	if s.K0s.Revision == nil {
		return 0
	}
	version, _ := desired.RenderedRelease(s.K0s.Revision.Template.Spec)
	return version.Minor()
}
