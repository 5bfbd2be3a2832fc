// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

const (
	// checkRetryInterval applies after a failed check, and during an etcd alarm.
	checkRetryInterval = 5 * time.Minute
	// Within a namespace, requested backups go first, then scheduled backups, then retries and checks.
	scheduledDelay, backgroundDelay = 30 * time.Minute, 45 * time.Minute
	// cleanupPeriod is the time after a run's deadline in which its Job is deleted.
	cleanupPeriod = 2 * time.Minute
)

// GeneratedName returns the name of the object for a scheduled or discovered snapshot.
func GeneratedName(cluster string, taken time.Time) string {
	return cluster + taken.UTC().Format("-20060102-150405")
}

// CheckDue reports whether the destination should be listed again.
func (c *Catalog) CheckDue(interval time.Duration, now time.Time) bool {
	if c.Check.Problem != "" || c.Database.Alarm != "" {
		interval = min(interval, checkRetryInterval)
	}
	return now.Sub(c.Check.Time.Time) >= interval
}

// Unfinished returns the current or aborted run, whose Job may exist, or the zero value.
func (c *Catalog) Unfinished() Run { return cmp.Or(c.Run, c.Aborted) }

// Slot returns the queue entry for a run. For the zero Run, the entry releases the cluster's slot.
func (c *Catalog) Slot(cluster types.NamespacedName, run Run) queue.Job {
	job := queue.Job{Cluster: cluster, ID: run.ID, Claim: run.Claim, Deadline: run.Deadline.Add(cleanupPeriod)}
	switch {
	case run.ID == "":
		return queue.Job{Cluster: cluster}
	case run.Backup == "" || run.Scheduled && c.Schedule.Failures > 0:
		job.Delay = backgroundDelay
	case run.Scheduled:
		job.Delay = scheduledDelay
	}
	return job
}

// RecordFailure records that the current run has failed. snapshot is the zero value unless a snapshot was stored.
func (c *Catalog) RecordFailure(snapshot snapshots.Info, failure string, now time.Time) {
	switch {
	case c.Run.Backup == "":
		c.Check.Time, c.Check.Problem = metav1.NewTime(now), failure
		return
	case snapshot.Name == "":
		c.recordBackup(snapshot, NoSnapshotReason, failure)
	default:
		c.recordBackup(snapshot, SnapshotNotVerifiedReason, failure)
	}
	if c.Run.Scheduled {
		c.Schedule.RecordFailure(now)
	}
	c.Check.Time = metav1.Time{} // The cause may also affect the existing snapshots.
}

// RecordVerified adds the snapshot of the current run. It applies the retention that the Job has applied to the
// destination, and returns the expired snapshots.
func (c *Catalog) RecordVerified(snapshot snapshots.Info, retention snapshots.Retention) []string {
	c.recordBackup(snapshot, SnapshotVerifiedReason, "")
	c.Schedule.RecordSuccess()
	if c.Check.Problem != "" {
		c.Check.Time = metav1.Time{} // Check again now: checks run where a restore would, possibly on other nodes than backups.
	}
	c.Check.Confirmed, c.Check.Problem = true, ""
	tracked := c.trackedEntries()
	expired := retention.Expired(slices.Collect(maps.Keys(tracked)), snapshot.Name)
	for _, name := range expired {
		tracked[name].Result = ExpiredReason
		delete(tracked, name)
	}
	for _, name := range slices.Sorted(maps.Keys(tracked))[:max(0, len(tracked)-snapshots.MaxListed)] {
		tracked[name].Result = NotTrackedReason
	}
	c.dropGenerated(ExpiredReason, SnapshotMissingReason, NotTrackedReason)
	return expired
}

// recordBackup adds the entry for the run. It replaces the entries of earlier scheduled backups that failed.
func (c *Catalog) recordBackup(snapshot snapshots.Info, result, failure string) {
	if c.Run.Scheduled && c.Schedule.Last.Before(&c.Run.Started) {
		c.Schedule.Last = c.Run.Started
	}
	c.dropGenerated(NoSnapshotReason, SnapshotNotVerifiedReason)
	c.put(Entry{
		Name: c.Run.Backup, Generated: c.Run.Generated(), Destination: c.Destination, Time: c.Run.Started,
		Snapshot: snapshot.Name, Size: snapshot.Size, Result: result, Failure: failure,
	})
}

// dropGenerated retains the entries of requested backups, so that they do not run again.
func (c *Catalog) dropGenerated(results ...string) {
	c.drop(func(e Entry) bool { return e.Generated && slices.Contains(results, e.Result) })
}

// trackedEntries returns the tracked entries by snapshot.
func (c *Catalog) trackedEntries() map[string]*Entry {
	tracked := map[string]*Entry{}
	for i, e := range c.Entries {
		if c.isTracked(e) {
			tracked[e.Snapshot] = &c.Entries[i]
		}
	}
	return tracked
}

// RecordListing updates the entries to match the destination. It returns those that became missing or unreadable.
func (c *Catalog) RecordListing(cluster string, listing []snapshots.Listed, now time.Time) (lost []Entry) {
	c.Check.Confirmed, c.Check.Time, c.Check.Problem = true, metav1.NewTime(now), ""
	for name, entry := range c.trackedEntries() {
		switch file := path.Base(name); {
		case len(listing) >= snapshots.MaxListed && file < listing[0].File:
			entry.Result = NotTrackedReason
		case !slices.ContainsFunc(listing, func(l snapshots.Listed) bool { return l.File == file }):
			entry.Result = SnapshotMissingReason
			lost = append(lost, *entry)
		}
	}
	c.dropGenerated(NotTrackedReason)
	for _, listed := range listing {
		if entry, damaged := c.recordListed(cluster, listed, now); damaged {
			lost = append(lost, entry)
		}
	}
	// A rebuilt catalog continues the schedule from the newest snapshot, so that its loss skips no backup.
	if latest := c.Latest(Entry.Verified).Time; c.Runs == 1 && !latest.IsZero() && latest.Before(&c.Schedule.Last) {
		c.Schedule.Last = latest
	}
	return lost
}

// recordListed also adds unknown snapshots. It reports whether the snapshot has become unreadable.
func (c *Catalog) recordListed(cluster string, listed snapshots.Listed, now time.Time) (Entry, bool) {
	name, taken := path.Join(c.Destination.Dir, listed.File), snapshots.Time(listed.File)
	entry := Entry{
		Name: GeneratedName(cluster, taken), Generated: true, Time: metav1.NewTime(taken), Snapshot: name, Size: listed.Size,
	}
	if i := slices.IndexFunc(c.Entries, func(e Entry) bool { return e.Snapshot == name }); i >= 0 {
		entry = c.Entries[i]
	} else if taken.After(now) {
		return entry, false // A snapshot from a Node with clock skew would hide the results of later backups.
	}
	previous := entry.Result
	entry.Destination, entry.Result, entry.Failure = c.Destination, SnapshotVerifiedReason, ""
	if listed.Unreadable || listed.Size < entry.Size {
		entry.Result = SnapshotUnreadableReason
	}
	c.put(entry)
	return entry, !entry.Verified() && entry.Result != previous
}
