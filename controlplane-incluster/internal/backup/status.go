// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/catalog"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// startGracePeriod is how long after its scheduled time a backup may start.
const startGracePeriod = 2 * time.Minute

// currentCatalog returns an empty catalog until the backup controller has observed the location in the spec.
func currentCatalog(s *state.State) catalog.Catalog {
	if c := s.Backup.Catalog; c.Destination.Location == s.ControlPlane.Spec.Backup.Name() {
		return c
	}
	return catalog.Catalog{}
}

// Status returns status.backup.
func Status(s *state.State) controlplanev1.BackupStatus {
	c := currentCatalog(s)
	status := controlplanev1.BackupStatus{
		Location:     s.ControlPlane.Spec.Backup.Name(),
		LastVerified: snapshotStatus(c.Latest(catalog.Entry.Verified)),
		LastSnapshot: snapshotStatus(c.Latest(func(e catalog.Entry) bool {
			return e.Verified() || e.Result == controlplanev1.SnapshotNotVerifiedReason
		})),
	}
	if due, _ := nextDue(s); !due.After(s.Now) {
		status.UnverifiedSince = metav1.NewTime(due)
	}
	return status
}

// nextDue returns the first scheduled time after the last verified snapshot, and the time at which that backup is
// overdue. Both are zero if no backup is expected.
func nextDue(s *state.State) (due, overdue time.Time) {
	c := currentCatalog(s)
	since := c.Schedule.Since
	if last := c.Latest(catalog.Entry.Verified).Time; since.Before(&last) {
		since = last
	}
	switch due = nextScheduled(c.Schedule.Cron, since); {
	case due.IsZero() || s.ScaledToZero():
		return time.Time{}, time.Time{}
	case len(s.Cluster.PauseCauses) == 0 && (c.Run.Backup != "" || blocker(s) == ""): // Running, or about to start.
		return due, due.Add(desired.BackupTimeout)
	}
	return due, due.Add(startGracePeriod)
}

// checkExpiry returns when the latest knowledge about the destination becomes outdated, as it does during a long pause.
func checkExpiry(s *state.State) time.Time {
	c := currentCatalog(s)
	last := c.Check.Time
	if verified := c.Latest(catalog.Entry.Verified).Time; last.Before(&verified) {
		last = verified
	}
	return last.Add(checkInterval(s.ControlPlane.Spec.Backup) + desired.BackupTimeout)
}

// RecheckAfter returns the delay after which BackedUp can change without a change to any object, or 0.
func RecheckAfter(s *state.State) time.Duration {
	if s.Backup.CatalogSecret == nil {
		return 0
	}
	_, overdue := nextDue(s)
	return state.Sooner(max(0, overdue.Sub(s.Now)), max(0, checkExpiry(s).Sub(s.Now)))
}

// BackedUp evaluates the BackedUp condition. It also accepts the partial state of a paused control plane.
func BackedUp(s *state.State) conditions.Result {
	settings, c := s.ControlPlane.Spec.Backup, currentCatalog(s)
	_, scheduleErr := ParseSchedule(settings.Schedule)
	latest := c.Latest(func(catalog.Entry) bool { return true })
	switch due, overdue := nextDue(s); {
	case settings.Name() == "":
		return conditions.Absent()
	case settings.Schedule != "" && scheduleErr != nil:
		return conditions.False(controlplanev1.InvalidConfigurationReason, "spec.backup.schedule: "+scheduleErr.Error())
	case c.Run.Backup != "" && c.Run.Problem != "":
		return conditions.False(controlplanev1.NoSnapshotReason,
			"K0smotronBackup "+c.Run.Backup+" cannot complete: "+c.Run.Problem)
	case c.Check.Problem != "":
		return conditions.False(controlplanev1.LocationUnavailableReason, "Cannot read the backup location: "+c.Check.Problem)
	case latest.Name != "" && !latest.Verified():
		return entryResult(latest)
	case !due.IsZero() && !s.Now.Before(overdue):
		return conditions.False(controlplanev1.ScheduleMissedReason,
			"No backup has succeeded since the one scheduled for "+due.Format(time.RFC3339)+suffix(blocker(s)))
	case !c.Check.Confirmed, latest.Verified() && !s.Now.Before(checkExpiry(s)):
		return conditions.Unknown(controlplanev1.WaitingReason,
			"Waiting for a check of the backup location"+suffix(cmp.Or(c.Run.Problem, blocker(s))))
	case latest.Name == "":
		return conditions.False(controlplanev1.NoSnapshotReason,
			"The backup location contains no verified snapshot of this cluster; create a K0smotronBackup to take one")
	case s.ScaledToZero():
		return conditions.True(controlplanev1.SnapshotVerifiedReason, "Backups are suspended while the control plane is "+
			"stopped; the latest snapshot was taken at "+latest.Time.UTC().Format(time.RFC3339))
	}
	return conditions.True(controlplanev1.SnapshotVerifiedReason, "")
}
