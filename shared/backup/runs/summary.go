// SPDX-License-Identifier: Apache-2.0

package runs

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/record"
)

// Summary evaluates the backup status of a control plane.
type Summary struct {
	// The durations in Report are derived from Settings.
	catalog.Report

	// Settings is spec.backup.
	Settings backupv1.BackupSpec
	// CatalogErr is the error of [catalog.Read].
	CatalogErr error
}

// report uses an empty catalog until the backup controller has observed the location in the spec.
func (s *Summary) report() *catalog.Report {
	r := s.Report
	r.Timeout, r.CheckInterval = steps.BackupTimeout, checkInterval(s.Settings)
	if r.Destination.Location != s.Settings.Name() {
		r.Catalog = catalog.Catalog{}
	}
	return &r
}

// Status returns status.backup.
func (s *Summary) Status() backupv1.BackupStatus {
	r := s.report()
	status := backupv1.BackupStatus{
		Location:     s.Settings.Name(),
		LastVerified: snapshotStatus(r.Latest(catalog.Entry.Verified)),
		LastSnapshot: snapshotStatus(r.Latest(func(e catalog.Entry) bool {
			return e.Verified() || e.Result == catalog.SnapshotNotVerifiedReason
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
func (s *Summary) RecheckAfter() time.Duration {
	r := s.report()
	_, overdue := r.Outstanding()
	return sooner(overdue.Sub(s.Now), r.CheckExpiry().Sub(s.Now))
}

// BackedUp evaluates the BackedUp condition.
func (s *Summary) BackedUp() conditions.Result {
	settings := s.Settings
	switch err := schedule.Validate(settings.Schedule); {
	case settings.Name() == "":
		return conditions.Absent()
	case settings.Schedule != "" && err != nil:
		return conditions.False("InvalidConfiguration", "spec.backup.schedule: "+err.Error())
	case s.CatalogErr != nil:
		return Unreadable(s.CatalogErr)
	}
	return s.report().BackedUp()
}

// Unreadable returns the condition for a record of a newer release.
func Unreadable(err error) conditions.Result {
	return conditions.Unknown(record.UnreadableReason, err.Error())
}
