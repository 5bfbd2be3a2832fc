// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/record"
)

const backupKind = "K0smotronBackup"

// newReport uses an empty catalog until the backup controller has observed the location in the spec.
func newReport(s *state.State) *catalog.Report {
	settings := s.ControlPlane.Spec.Backup
	r := &catalog.Report{Now: s.Now, Kind: backupKind, Timeout: jobs.BackupTimeout, CheckInterval: checkInterval(settings)}
	if s.Cluster != nil {
		r.Blocker, r.Paused, r.Stopped = blocker(s), len(s.Cluster.PauseCauses) > 0, s.ScaledToZero()
	}
	if s.Backup.Catalog.Destination.Location == settings.Name() {
		r.Catalog = s.Backup.Catalog
	}
	return r
}

// Status returns status.backup.
func Status(s *state.State) controlplanev1.BackupStatus {
	r := newReport(s)
	status := controlplanev1.BackupStatus{
		Location:     s.ControlPlane.Spec.Backup.Name(),
		LastVerified: snapshotStatus(r.Latest(catalog.Entry.Verified)),
		LastSnapshot: snapshotStatus(r.Latest(func(e catalog.Entry) bool {
			return e.Verified() || e.Result == controlplanev1.SnapshotNotVerifiedReason
		})),
	}
	if due, _ := r.Outstanding(); !due.After(s.Now) {
		status.UnverifiedSince = metav1.NewTime(due)
	}
	if !r.Stopped {
		status.NextScheduleTime = metav1.NewTime(r.Schedule.Due())
	}
	return status
}

// RecheckAfter returns the delay after which BackedUp can change without a change to any object, or 0.
func RecheckAfter(s *state.State) time.Duration {
	r := newReport(s)
	_, overdue := r.Outstanding()
	return state.Sooner(max(0, overdue.Sub(s.Now)), max(0, r.CheckExpiry().Sub(s.Now)))
}

// BackedUp evaluates the BackedUp condition. It also accepts the partial state of a paused control plane.
func BackedUp(s *state.State) conditions.Result {
	settings := s.ControlPlane.Spec.Backup
	switch err := schedule.Validate(settings.Schedule); {
	case settings.Name() == "":
		return conditions.Absent()
	case settings.Schedule != "" && err != nil:
		return conditions.False(controlplanev1.InvalidConfigurationReason, "spec.backup.schedule: "+err.Error())
	case s.Backup.CatalogErr != nil:
		return unreadable(s.Backup.CatalogErr)
	}
	return newReport(s).BackedUp()
}

func unreadable(err error) conditions.Result {
	return conditions.Unknown(record.UnreadableReason, err.Error())
}
