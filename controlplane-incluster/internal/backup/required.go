// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

func specMinor(s *state.State) int {
	version, _ := k0sversion.Parse(s.ControlPlane.Spec.Version) // ConfigurationApplied reports the error.
	return version.Minor()
}

// upgrade requires no backup for a version that is already serving, such as after a revert that came too late.
func upgrade(s *state.State) rollback.Upgrade {
	if !s.Initialized() || s.Rollback().Phase != "" || s.DeployedMinor() > s.RunningMinor() {
		return rollback.Upgrade{}
	}
	spec := s.ControlPlane.Spec
	return rollback.Upgrade{
		Location: spec.Backup.Name(), Deployed: s.RunningMinor(), Version: spec.Version,
		Annotations: s.ControlPlane.Annotations,
	}
}

// requirement returns the backup that a rollback or an upgrade is waiting for, or the zero value.
func requirement(s *state.State) catalog.Requirement {
	if progress := s.Rollback(); progress.Phase == state.PhaseBackingUp {
		return catalog.Requirement{Purpose: snapshots.BeforeRollback, Since: time.Unix(progress.Since, 0)}
	}
	return upgrade(s).Requirement()
}

// backupBeforeRollback returns the result of the backup that the rollback is waiting for, or the zero value.
func backupBeforeRollback(s *state.State) catalog.Entry {
	if s.Rollback().Phase != state.PhaseBackingUp {
		return catalog.Entry{}
	}
	return s.Backup.Catalog.Attempt(requirement(s), s.Now)
}

// pinned returns the snapshots of the requests that are active or have not been evaluated.
func pinned(s *state.State) (names []string) {
	const maxPinned = 20 // Each becomes a container argument.
	if active := s.Backup.Restores.Active(); active.Active() {
		names = append(names, active.Snapshot)
	}
	for _, object := range s.Backup.RestoreRequests {
		if _, known := s.Backup.Restores.Find(&object, object.Spec.Snapshot); !known && len(names) < maxPinned {
			names = append(names, object.Spec.Snapshot)
		}
	}
	return names
}

// VersionBlocker explains why the minor version in the spec must not be rolled out yet. message is empty if it may be.
func VersionBlocker(s *state.State) (reason, message string) {
	if s.Rollback().Phase != "" && !s.RollbackSwitched() && specMinor(s) != s.DeployedMinor() && s.K0s.Revision != nil {
		return controlplanev1.RestoringReason, "spec.version takes effect when K0smotronRestore " +
			s.Backup.Restores.Active().Name + " has replaced the data"
	}
	return controlplanev1.WaitingForBackupReason, upgrade(s).Blocker(&s.Backup.Catalog, s.Now)
}
