// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"cmp"
	"fmt"
	"time"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// The reasons of the conditions BackedUp, Verified and Restored. They are also stored as results. Each provider's API
// package repeats and documents them.
const (
	SnapshotVerifiedReason    = "SnapshotVerified"
	NoSnapshotReason          = "NoSnapshot"
	SnapshotNotVerifiedReason = "SnapshotNotVerified"
	SnapshotMissingReason     = "SnapshotMissing"
	SnapshotUnreadableReason  = "SnapshotUnreadable"
	ExpiredReason             = "Expired"
	NotTrackedReason          = "NotTracked"
	LocationUnavailableReason = "LocationUnavailable"
	ScheduleMissedReason      = "ScheduleMissed"
	WaitingReason             = "Waiting"
	RunningReason             = "Running"
	RestoringReason           = "Restoring"
	SkippedReason             = "Skipped"
)

// startGracePeriod is how long after its scheduled time a blocked backup becomes overdue.
const startGracePeriod = 2 * time.Minute

// Report evaluates the conditions of a catalog.
type Report struct {
	Catalog

	Now time.Time
	// Kind is the provider's kind for backup requests.
	Kind string
	// Blocker explains why the control plane cannot be backed up now, or is empty.
	Blocker string
	// Paused is true if no results are collected. Stopped is true if the data cannot change, so no backup is expected.
	Paused, Stopped bool
	// Timeout is the time that a backup may take. CheckInterval separates the checks of the destination.
	Timeout, CheckInterval time.Duration
}

// Outstanding returns the first scheduled time after the last verified snapshot, and the time at which that backup is
// overdue. Both are zero if no backup is expected.
func (r *Report) Outstanding() (due, overdue time.Time) {
	switch due = r.Schedule.Next(r.lastVerifiedOr(r.Schedule.Since.Time)); {
	case due.IsZero() || r.Stopped:
		return time.Time{}, time.Time{}
	case !r.Paused && (r.Run.Backup != "" || r.Blocker == ""): // Running or queued.
		return due, due.Add(r.Timeout)
	}
	return due, due.Add(startGracePeriod)
}

// CheckExpiry returns when the latest knowledge about the destination becomes outdated, as it does during a long pause.
func (r *Report) CheckExpiry() time.Time {
	return r.lastVerifiedOr(r.Check.Time.Time).Add(r.CheckInterval + r.Timeout)
}

// lastVerifiedOr returns the time of the last verified snapshot, or other if that is later.
func (r *Report) lastVerifiedOr(other time.Time) time.Time {
	if verified := r.Latest(Entry.Verified).Time; verified.After(other) {
		return verified.Time
	}
	return other
}

// BackedUp evaluates the BackedUp condition of the control plane.
func (r *Report) BackedUp() conditions.Result {
	latest, cause := r.Latest(func(Entry) bool { return true }), cmp.Or(r.Blocker, r.Waiting)
	switch due, overdue := r.Outstanding(); {
	case r.Run.Backup != "" && r.Run.Problem != "":
		return conditions.False(NoSnapshotReason, r.Kind+" "+r.Run.Backup+" cannot complete: "+r.Run.Problem)
	case r.Check.Problem != "":
		return conditions.False(LocationUnavailableReason, "Cannot read the backup location: "+r.Check.Problem)
	case latest.Name != "" && !latest.Verified():
		result := latest.Condition(r.Kind)
		if r.Schedule.Failures > 0 && !r.Schedule.Due().IsZero() {
			result.Message += "; the next attempt is due at " + r.Schedule.Due().Format(time.RFC3339) + suffix(", but ", cause)
		}
		return result
	case !due.IsZero() && !r.Now.Before(overdue):
		return conditions.False(ScheduleMissedReason,
			"No backup has succeeded since the one scheduled for "+due.Format(time.RFC3339)+suffix(": ", cause))
	case !r.Check.Confirmed, latest.Verified() && !r.Now.Before(r.CheckExpiry()):
		return conditions.Unknown(WaitingReason,
			"Waiting for a check of the backup location"+suffix(": ", cmp.Or(r.Run.Problem, r.Waiting, r.Blocker)))
	case latest.Name == "":
		return conditions.False(NoSnapshotReason, "The backup location contains no verified snapshot of this cluster; "+
			cmp.Or(suffix("the next Job is waiting: ", r.Waiting), "create a "+r.Kind+" to take one"))
	case r.Stopped:
		return conditions.True(SnapshotVerifiedReason, "Backups are suspended while the control plane is "+
			"stopped; the latest snapshot was taken at "+latest.Time.UTC().Format(time.RFC3339))
	case !due.IsZero() && !r.Now.Before(due):
		return conditions.True(SnapshotVerifiedReason, suffix("The scheduled backup is waiting: ", cause))
	}
	return conditions.True(SnapshotVerifiedReason, "")
}

// Verified evaluates the Verified condition of a backup object.
func (r *Report) Verified(name string) conditions.Result {
	entry, finished := r.Find(name)
	switch {
	case r.Run.Backup == name:
		return conditions.Unknown(RunningReason, "Taking and verifying the snapshot"+suffix(": ", r.Run.Problem))
	case !finished:
		return conditions.Unknown(WaitingReason, "Waiting to start: "+cmp.Or(r.Blocker, r.Waiting,
			suffix("this cluster is running "+r.Kind+" ", r.Run.Backup), "the previous Job of this cluster is being deleted"))
	case !entry.Verified():
	case entry.Destination != r.Destination:
		return conditions.Unknown(NotTrackedReason,
			"The snapshot was verified, but it is no longer checked or pruned because the cluster does not use its directory")
	case r.Check.Problem != "":
		return conditions.Unknown(LocationUnavailableReason, "Cannot check the snapshot: "+r.Check.Problem)
	}
	return entry.Condition(r.Kind)
}

// Condition describes the result. kind is the provider's kind for backup requests.
func (e Entry) Condition(kind string) conditions.Result {
	switch snapshot := "Snapshot " + e.Snapshot; e.Result {
	case SnapshotVerifiedReason:
		return conditions.True(e.Result, "")
	case NotTrackedReason:
		return conditions.Unknown(e.Result, fmt.Sprintf("%s was verified, but only the newest %d snapshots are checked; "+
			"it is deleted according to spec.backup.keep and keepDays", snapshot, snapshots.MaxListed))
	case ExpiredReason:
		return conditions.False(e.Result, snapshot+" was deleted according to spec.backup.keep and keepDays")
	case SnapshotMissingReason:
		return conditions.False(e.Result, snapshot+" no longer exists in "+e.Destination.Location+
			"; create a new "+kind+", and check for lifecycle rules or tools that delete snapshots")
	case SnapshotUnreadableReason:
		return conditions.False(e.Result, snapshot+" is damaged or is encrypted with another key; add any previous key to "+
			"encryption-key on a separate line, or create a new "+kind)
	case SnapshotNotVerifiedReason:
		return conditions.False(e.Result, snapshot+" was taken but could not be verified: "+e.Failure)
	}
	return conditions.False(NoSnapshotReason, "Cannot take a snapshot: "+e.Failure)
}

// suffix returns "" if text is empty.
func suffix(introduction, text string) string {
	if text == "" {
		return ""
	}
	return introduction + text
}
