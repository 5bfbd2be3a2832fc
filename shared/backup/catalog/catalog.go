// SPDX-License-Identifier: Apache-2.0

// Package catalog tracks and reports the backups of one cluster. It performs no I/O.
//
// The volume or bucket is the authority on snapshots. The catalog is a cache of its newest snapshots in a Secret, with
// the progress of the schedule and the running Job. A lost catalog is rebuilt from a listing and from the [Results] on
// the request objects.
package catalog

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/record"
)

// maxEntries and maxBytes keep the Secret within its size limit, however many backups are requested.
const maxEntries, maxBytes = 1000, 960 << 10

// Format returns the format of the catalog in its Secret.
func Format() record.Format[Catalog] { return record.Format[Catalog]{Key: "catalog.json", Version: 1} }

// Catalog records a cluster's backups. Only the backup controller writes it.
type Catalog struct {
	// Destination is where new snapshots are stored.
	Destination Destination `json:"destination,omitzero"`
	// Entries are the finished backups, oldest first.
	Entries []Entry `json:"entries,omitempty"`
	// Run is the Job in progress. A cluster runs one at a time. Runs counts them, to give each a unique name.
	Run      Run               `json:"run,omitzero"`
	Runs     int64             `json:"runs,omitempty"`
	Check    Check             `json:"check,omitzero"`
	Schedule schedule.Schedule `json:"schedule,omitzero"`
	// Aborted is an abandoned run until its Job is deleted. No other run starts until then.
	Aborted Run `json:"aborted,omitzero"`
	// Waiting explains why a run that is due must wait for the Jobs of other clusters.
	Waiting string `json:"waiting,omitempty"`
	// Database is set only for a control plane on Machines, whose database the Jobs measure.
	Database Database `json:"database,omitzero"`
}

// Database is the last known size of the database.
type Database struct {
	Usage etcddb.Usage `json:"usage,omitzero"`
	// Alarm is the active alarm of etcd, and FullPercent the result of [etcddb.Usage.FullPercent].
	Alarm       string `json:"alarm,omitempty"`
	FullPercent int    `json:"fullPercent,omitempty"`
	// Run is the ID of the last run whose maintenance was reported.
	Run string `json:"run"`
}

// Update stores the result of a run. The last known values are retained if no member has responded, so that an alert
// does not clear when a full database takes the cluster down.
func (d *Database) Update(run string, result etcddb.Maintenance) {
	if d.Run = run; result.Usage.File > 0 {
		d.Usage, d.Alarm, d.FullPercent = result.Usage, result.Alarm, result.Usage.FullPercent(d.FullPercent)
	}
}

// Destination is a directory in a volume or bucket.
type Destination struct {
	Location string `json:"location"`
	Dir      string `json:"dir"`
}

// Entry is the result of a backup.
type Entry struct {
	// Name is the name of the backup object. Generated is true if the provider creates that object.
	Name        string      `json:"name"`
	Generated   bool        `json:"generated,omitempty"`
	Destination Destination `json:"destination,omitzero"`
	Time        metav1.Time `json:"time"`
	// Snapshot is empty if no snapshot was stored. Size is in bytes.
	Snapshot string `json:"snapshot,omitempty"`
	Size     int64  `json:"size,omitempty"`
	// Result is a reason of the Verified condition. Failure is the cause of a failed backup.
	Result  string `json:"result"`
	Failure string `json:"failure,omitempty"`
	// Label and Finished are only set for a backup that an operation waited for.
	Label    snapshots.Label `json:"label,omitzero"`
	Finished metav1.Time     `json:"finished,omitzero"`
}

// Verified reports whether the snapshot passed a test restore and was intact at the last check.
func (e Entry) Verified() bool { return e.Result == SnapshotVerifiedReason }

// Run is a backup or check. It is recorded before its Job is created.
type Run struct {
	// ID determines the name of the Job. It is empty if nothing is running.
	ID string `json:"id"`
	// Backup is the name of the backup object, or "" for a check.
	Backup    string      `json:"backup,omitempty"`
	Scheduled bool        `json:"scheduled,omitempty"`
	Started   metav1.Time `json:"started"`
	// Label becomes part of the name of the snapshot.
	Label snapshots.Label `json:"label,omitzero"`
	// Deadline is when the run fails unless it has finished.
	Deadline metav1.Time `json:"deadline"`
	// Claim is the name of the claim that the Job mounts, if only one node can mount it.
	Claim string `json:"claim,omitempty"`
	// Inputs is a hash of the settings with which the Job started.
	Inputs string `json:"inputs"`
	// Revision identifies the state of the control plane from which the Job was built.
	Revision string `json:"revision,omitempty"`
	// Problem explains why the Job is not making progress.
	Problem string `json:"problem,omitempty"`
}

// Check is the latest knowledge about the destination.
type Check struct {
	// Fingerprint identifies the destination and its claim or credentials. A change resets the other fields.
	Fingerprint string `json:"fingerprint"`
	// Confirmed is true once a Job has accessed the destination.
	Confirmed bool `json:"confirmed,omitempty"`
	// Time is when the last check finished. It is zero if a check is due.
	Time metav1.Time `json:"time,omitzero"`
	// Problem explains why the destination cannot be read.
	Problem string `json:"problem,omitempty"`
}

// Read returns the catalog in secret. If secret is nil or malformed, the catalog is empty and will be rebuilt. It
// returns an error only for the catalog of a newer release, which must not be overwritten.
func Read(secret *corev1.Secret) (Catalog, error) {
	if secret == nil {
		return Catalog{}, nil
	}
	c, err := Format().Decode(string(secret.Data[Format().Key]))
	switch {
	case errors.Is(err, record.ErrNewer):
		return Catalog{}, err
	case len(c.Entries) > maxEntries:
		return Catalog{}, nil
	}
	return c, nil
}

// Data returns the data of the Secret. If the entries do not fit, it omits old ones, and tracked snapshots last.
func (c *Catalog) Data() map[string][]byte {
	short := *c
	short.Entries = slices.Clone(c.Entries)
	for limit := maxEntries; ; limit = len(short.Entries) / 2 {
		for len(short.Entries) > limit {
			i := max(0, slices.IndexFunc(short.Entries, func(e Entry) bool { return !c.isTracked(e) }))
			short.Entries = slices.Delete(short.Entries, i, i+1)
		}
		if text := Format().Encode(short); len(text) <= maxBytes || limit == 0 {
			return map[string][]byte{Format().Key: []byte(text)}
		}
	}
}

// Find returns the entry for a backup object, and whether it exists.
func (c *Catalog) Find(name string) (Entry, bool) {
	if i := slices.IndexFunc(c.Entries, func(e Entry) bool { return e.Name == name }); i >= 0 {
		return c.Entries[i], true
	}
	return Entry{}, false
}

// Latest returns the newest matching entry at the current destination, or the zero value.
func (c *Catalog) Latest(match func(Entry) bool) Entry {
	for _, entry := range slices.Backward(c.Entries) {
		if entry.Destination == c.Destination && match(entry) {
			return entry
		}
	}
	return Entry{}
}

// SetDestination directs new snapshots to a destination. The generated entries of other destinations remain for as long
// as hasObject reports that their objects exist. A new fingerprint makes a check due; see [Check].
func (c *Catalog) SetDestination(destination Destination, check Check, hasObject func(name string) bool) {
	c.Destination = destination
	c.drop(func(e Entry) bool { return e.Generated && e.Destination != destination && !hasObject(e.Name) })
	if check.Fingerprint != c.Check.Fingerprint {
		c.Check = check
	}
}

// isTracked reports whether the next listing of the destination is expected to contain the entry's snapshot.
func (c *Catalog) isTracked(e Entry) bool {
	return e.Destination == c.Destination && (e.Verified() || e.Result == SnapshotUnreadableReason)
}

// put adds or replaces an entry.
func (c *Catalog) put(entry Entry) {
	c.drop(func(e Entry) bool { return e.Name == entry.Name })
	c.Entries = append(c.Entries, entry)
	slices.SortStableFunc(c.Entries, func(a, b Entry) int { return a.Time.Compare(b.Time.Time) })
}

func (c *Catalog) drop(match func(Entry) bool) { c.Entries = slices.DeleteFunc(c.Entries, match) }
