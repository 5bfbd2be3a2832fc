// SPDX-License-Identifier: Apache-2.0

package runs

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	eventBackupVerified  = "BackupVerified"
	eventBackupFailed    = "BackupFailed"
	eventSnapshotExpired = "SnapshotExpired"
	eventSnapshotLost    = "SnapshotLost"
)

// Event describes a Kubernetes Event on the control plane.
type Event struct {
	Reason, Message string
	Warning         bool
}

// collectResult records the progress or the result of the run, and reports whether it has finished.
func (d *decider) collectResult() bool {
	run, last := &d.Catalog.Run, steps.Attempt{}
	for i := range d.Pods {
		last = steps.AttemptOf(&d.Pods[i])
		d.recordMaintenance(&d.Pods[i])
		if listing, ok := listingOf(&d.Pods[i]); ok {
			d.recordListing(listing)
			d.endRun("the check has finished")
			return true
		}
		if last.Verified {
			d.recordVerified(last.Snapshot)
			d.endRun("the backup has finished")
			return true
		}
	}
	run.Problem = d.jobProblem()
	switch {
	case steps.Failed(d.Job) || d.Job != nil && d.Job.Status.Succeeded > 0:
		d.recordFailure(last.Snapshot, cmp.Or(run.Problem, "Job "+d.Job.Name+" finished without a result"))
		*run = catalog.Run{} // The Job is retained for its logs until its TTL expires.
	case slices.ContainsFunc(d.Pods, steps.Lingers):
		d.recordFailure(last.Snapshot, cmp.Or(run.Problem, "the Job finished without a result"))
		d.abortRun("it failed, and an injected container keeps its pod running")
	case !d.Now.Before(run.Deadline.Time): // The Job's own deadline does not apply while it is suspended.
		d.recordFailure(
			last.Snapshot,
			cmp.Or(run.Problem, "the Job did not finish within "+run.Deadline.Sub(run.Started.Time).String()),
		)
		d.abortRun("it did not finish in time")
	case d.stalled() && d.slots.Delays(d.Catalog.Slot(d.Cluster, *run)):
		cause := "the Job made no progress for " + stallTimeout.String() + " while the Jobs of other clusters were waiting"
		d.recordFailure(last.Snapshot, cause+suffix(run.Problem))
		d.abortRun(cause)
	}
	return run.ID == ""
}

// jobProblem explains why the Job is not making progress, or returns "".
func (d *decider) jobProblem() string {
	for _, pod := range slices.Backward(d.Pods) {
		if failure := steps.AttemptOf(&pod).Failure; failure != "" {
			return limits.Line(failure)
		}
	}
	if d.Job == nil || steps.Failed(d.Job) {
		return d.Catalog.Run.Problem
	}
	return steps.StartProblem(d.Job, d.JobWarning)
}

func listingOf(pod *corev1.Pod) (listing []snapshots.Listed, ok bool) {
	for _, status := range pod.Status.ContainerStatuses {
		if exit := status.State.Terminated; status.Name == snapshots.CommandList && exit != nil && exit.ExitCode == 0 {
			decoded, err := snapshots.ListingFormat().Decode(exit.Message)
			listing, ok = decoded.Snapshots, err == nil && exit.Message != ""
		}
	}
	return listing, ok
}

func (d *decider) recordFailure(snapshot snapshots.Info, failure string) {
	d.Catalog.RecordFailure(snapshot, failure, d.Now)
	d.Catalog.RecordFinished(d.Now)
	if name := d.Catalog.Run.Backup; name != "" {
		d.warn(eventBackupFailed, d.Kind+" "+name+" failed: "+failure)
	}
}

func (d *decider) recordVerified(snapshot snapshots.Info) {
	d.notef(eventBackupVerified, "Verified snapshot %s of %s %s", snapshot.Name, d.Kind, d.Catalog.Run.Backup)
	for _, name := range d.Catalog.RecordVerified(snapshot, d.retention()) {
		d.notef(eventSnapshotExpired, "Deleted snapshot %s: it exceeded spec.backup.keep and keepDays", name)
	}
	d.Catalog.RecordFinished(d.Now)
}

func (d *decider) recordListing(listing []snapshots.Listed) {
	for _, lost := range d.Catalog.RecordListing(d.Cluster.Name, listing, d.Now) {
		d.warn(eventSnapshotLost, lost.Condition(d.Kind).Message)
	}
}

func (d *decider) warn(reason, message string) {
	d.Events = append(d.Events, Event{Reason: reason, Message: message, Warning: true})
}

func (d *decider) notef(reason, format string, args ...any) {
	d.Events = append(d.Events, Event{Reason: reason, Message: fmt.Sprintf(format, args...)})
}
