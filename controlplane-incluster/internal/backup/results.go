// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/catalog"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// collectResult records the progress or the result of the run, and reports whether it has finished.
func (d *decider) collectResult() bool {
	run, last := &d.Catalog.Run, attempt{}
	for i := range d.Pods {
		last = attemptOf(&d.Pods[i])
		if listing, ok := listingOf(&d.Pods[i]); ok {
			d.recordListing(listing)
			d.endRun("the check has finished")
			return true
		}
		if last.verified {
			d.recordVerified(last.snapshot)
			d.endRun("the backup has finished")
			return true
		}
	}
	run.Problem = d.jobProblem()
	timeout := desired.BackupTimeout
	if run.Backup == "" {
		timeout = desired.CheckTimeout
	}
	switch {
	case jobFailed(d.Job) || d.Job != nil && d.Job.Status.Succeeded > 0:
		d.recordFailure(last.snapshot, cmp.Or(run.Problem, "Job "+d.Job.Name+" finished without a result"))
		*run = catalog.Run{} // The Job is retained for its logs until its TTL expires.
	case d.Now.Sub(run.Started.Time) >= timeout: // The Job's own deadline does not apply while it is suspended.
		d.recordFailure(last.snapshot, cmp.Or(run.Problem, "the Job did not finish within "+timeout.String()))
		d.abortRun("it did not finish in time")
	}
	return run.ID == ""
}

// jobProblem explains why the Job is not making progress, or returns "".
func (d *decider) jobProblem() string {
	for _, pod := range slices.Backward(d.Pods) {
		if failure := attemptOf(&pod).failure; failure != "" {
			return limits.Line(failure)
		}
	}
	switch {
	case d.Job == nil || jobFailed(d.Job):
		return d.Catalog.Run.Problem
	case ptr.Deref(d.Job.Spec.Suspend, false):
		return "Job " + d.Job.Name + " is suspended; resume or delete it"
	case d.JobWarning != "":
		return limits.Line("Job " + d.Job.Name + " cannot create its pod: " + d.JobWarning)
	}
	return ""
}

func listingOf(pod *corev1.Pod) (listing []snapshots.Listed, ok bool) {
	for _, status := range pod.Status.ContainerStatuses {
		if exit := status.State.Terminated; status.Name == snapshots.CommandList && exit != nil && exit.ExitCode == 0 {
			ok = json.Unmarshal([]byte(exit.Message), &listing) == nil
		}
	}
	return listing, ok
}

// recordBackup adds the entry for the run. It replaces the entries of earlier scheduled backups that failed.
func (d *decider) recordBackup(snapshot snapshots.Info, result, failure string) {
	run := d.Catalog.Run
	if run.Scheduled {
		d.Catalog.Schedule.Last = run.Started
	}
	d.drop(func(e catalog.Entry) bool { return e.Generated && e.Failure != "" })
	d.put(catalog.Entry{
		Name: run.Backup, Generated: run.Scheduled, Destination: d.Catalog.Destination, Time: run.Started,
		Snapshot: snapshot.Name, Size: snapshot.Size, Result: result, Failure: failure,
	})
}

func (d *decider) recordFailure(snapshot snapshots.Info, failure string) {
	c := &d.Catalog
	if c.Run.Backup == "" {
		c.Check.Time, c.Check.Problem = metav1.NewTime(d.Now), failure
		return
	}
	d.recordBackup(snapshot, failureReason(snapshot), failure)
	d.warn(plan.BackupFailed, "K0smotronBackup "+c.Run.Backup+" failed: "+failure)
	c.Check.Time = metav1.Time{} // The cause may also affect the existing snapshots.
}

func failureReason(snapshot snapshots.Info) string {
	if snapshot.Name == "" {
		return controlplanev1.NoSnapshotReason
	}
	return controlplanev1.SnapshotNotVerifiedReason
}

func (d *decider) warn(reason, message string) {
	d.Events = append(d.Events, plan.Event{Reason: reason, Message: message, Warning: true})
}

// recordVerified adds a verified snapshot, and applies the retention that the Job has applied to the destination.
func (d *decider) recordVerified(snapshot snapshots.Info) {
	c := &d.Catalog
	d.recordBackup(snapshot, controlplanev1.SnapshotVerifiedReason, "")
	d.Events = append(d.Events,
		plan.Eventf(plan.BackupVerified, "Verified snapshot %s of K0smotronBackup %s", snapshot.Name, c.Run.Backup))
	c.Check.Confirmed, c.Check.Problem = true, ""
	stored := d.storedEntries()
	for _, name := range desired.Retention(d.settings).Expired(slices.Collect(maps.Keys(stored)), snapshot.Name) {
		stored[name].Result = controlplanev1.ExpiredReason
		d.Events = append(d.Events,
			plan.Eventf(plan.SnapshotExpired, "Deleted snapshot %s: it exceeded spec.backup.keep and keepDays", name))
	}
	// The entries of requested backups are retained, so that they do not run again.
	d.drop(func(e catalog.Entry) bool {
		return e.Generated && (e.Result == controlplanev1.ExpiredReason || e.Result == controlplanev1.SnapshotMissingReason)
	})
}

// storedEntries returns the entries that are expected at the destination with a verification marker, by snapshot.
func (d *decider) storedEntries() map[string]*catalog.Entry {
	stored := map[string]*catalog.Entry{}
	for i, e := range d.Catalog.Entries {
		if e.Destination == d.Catalog.Destination && (e.Verified() || e.Result == controlplanev1.SnapshotUnreadableReason) {
			stored[e.Snapshot] = &d.Catalog.Entries[i]
		}
	}
	return stored
}

// recordListing updates the entries to match the destination.
func (d *decider) recordListing(listing []snapshots.Listed) {
	c := &d.Catalog
	c.Check.Confirmed, c.Check.Time, c.Check.Problem = true, metav1.NewTime(d.Now), ""
	for name, entry := range d.storedEntries() {
		file := path.Base(name)
		omitted := len(listing) >= snapshots.MaxListed && file < listing[0].File
		if !omitted && !slices.ContainsFunc(listing, func(l snapshots.Listed) bool { return l.File == file }) {
			entry.Result = controlplanev1.SnapshotMissingReason
			d.warn(plan.SnapshotLost, entryResult(*entry).Message)
		}
	}
	for _, listed := range listing {
		d.recordListed(listed)
	}
}

// recordListed also adds unknown snapshots, such as those from before a move or a management cluster restore.
func (d *decider) recordListed(listed snapshots.Listed) {
	name, taken := path.Join(d.Catalog.Destination.Dir, listed.File), snapshots.Time(listed.File)
	entry := catalog.Entry{
		Name: d.generatedName(taken), Generated: true, Time: metav1.NewTime(taken), Snapshot: name, Size: listed.Size,
	}
	if i := slices.IndexFunc(d.Catalog.Entries, func(e catalog.Entry) bool { return e.Snapshot == name }); i >= 0 {
		entry = d.Catalog.Entries[i]
	} else if taken.After(d.Now) {
		return // A snapshot from a Node with clock skew would hide the results of later backups.
	}
	previous := entry.Result
	entry.Destination, entry.Result, entry.Failure = d.Catalog.Destination, controlplanev1.SnapshotVerifiedReason, ""
	if listed.Unreadable || listed.Size < entry.Size {
		if entry.Result = controlplanev1.SnapshotUnreadableReason; previous != entry.Result {
			d.warn(plan.SnapshotLost, entryResult(entry).Message)
		}
	}
	d.put(entry)
}
