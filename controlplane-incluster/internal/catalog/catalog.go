// SPDX-License-Identifier: Apache-2.0

// Package catalog defines the record of a cluster's backups and restores. It is stored in a Secret that the Cluster
// owns, so it outlives the control plane object, the K0smotronBackups and K0smotronRestores, and their status.
package catalog

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	dataKey = "catalog.json"
	// maxEntries covers the maximums of spec.backup.keep and keepDays, and leaves room for failed and expired backups.
	maxEntries = 1000 + 1000 + 400
	// maxBytes and maxRestores keep the Secret and its annotations within their size limits.
	maxBytes, maxRestores = 960 << 10, 100
	// maxDestinationBytes limits how much an entry of a forged catalog can grow when it is read.
	maxDestinationBytes = 2048
	// recentEntries is the number of entries that are retained regardless of their result.
	recentEntries = 100
)

// Catalog records a cluster's backups. Only the backup controller writes it.
type Catalog struct {
	// Destination is where new snapshots are stored.
	Destination Destination `json:"destination,omitzero"`
	// Entries are the finished backups, oldest first.
	Entries []Entry `json:"entries,omitempty"`
	// Run is the Job in progress. A cluster runs one at a time. Runs counts them, to give each a unique name.
	Run      Run      `json:"run,omitzero"`
	Runs     int64    `json:"runs,omitempty"`
	Check    Check    `json:"check,omitzero"`
	Schedule Schedule `json:"schedule,omitzero"`
	// Aborted is the ID of an abandoned run until its Job is deleted. No other run starts until then.
	Aborted string `json:"aborted,omitempty"`
}

// Destination is a directory in a volume or bucket.
type Destination struct {
	Location string `json:"location"`
	Dir      string `json:"dir"`
}

func (d Destination) short() bool { return len(d.Location)+len(d.Dir) <= maxDestinationBytes }

// Entry is the result of a backup.
type Entry struct {
	// Name is the name of the K0smotronBackup. Generated is true if the provider creates that object.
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
}

// Verified reports whether the snapshot passed a test restore and was intact at the last check.
func (e Entry) Verified() bool { return e.Result == controlplanev1.SnapshotVerifiedReason }

// Run is a backup or check. It is recorded before its Job is created.
type Run struct {
	// ID determines the name of the Job. It is empty if nothing is running.
	ID string `json:"id"`
	// Backup is the name of the K0smotronBackup, or "" for a check.
	Backup    string      `json:"backup,omitempty"`
	Scheduled bool        `json:"scheduled,omitempty"`
	Started   metav1.Time `json:"started"`
	// Inputs is a hash of the settings with which the Job started.
	Inputs string `json:"inputs"`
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

// Schedule is the progress of spec.backup.schedule.
type Schedule struct {
	Cron string `json:"cron"`
	// Since is when Cron was set. Last is when the most recent finished scheduled backup started, or else Since.
	Since metav1.Time `json:"since"`
	Last  metav1.Time `json:"last"`
}

// Read returns the catalog in secret. If secret is nil or malformed, the catalog is empty, and the controller rebuilds it
// from the API objects and the destination.
func Read(secret *corev1.Secret) Catalog {
	if secret == nil {
		return Catalog{}
	}
	c := decode[Catalog](string(secret.Data[dataKey]))
	if len(c.Entries) > maxEntries {
		return Catalog{}
	}
	for i := 1; i < len(c.Entries); i++ {
		if e, previous := &c.Entries[i], c.Entries[i-1].Destination; e.Destination == (Destination{}) && previous.short() {
			e.Destination, e.Snapshot = previous, previous.Dir+e.Snapshot
		}
	}
	return c
}

// Data returns the data of the Secret. If the entries do not fit, it omits old ones, and retained snapshots last.
func (c Catalog) Data() map[string][]byte {
	c.Entries = slices.Clone(c.Entries)
	expendable := func(e Entry) bool { return !e.Verified() || e.Destination != c.Destination }
	for limit := maxEntries; ; limit = len(c.Entries) * 99 / 100 {
		for len(c.Entries) > limit {
			i := max(0, slices.IndexFunc(c.Entries[:max(0, len(c.Entries)-recentEntries)], expendable))
			c.Entries = slices.Delete(c.Entries, i, i+1)
		}
		if text := Encode(c.abbreviated()); len(text) <= maxBytes || len(c.Entries) == 0 {
			return map[string][]byte{dataKey: []byte(text)}
		}
	}
}

// abbreviated omits the destination and the snapshot's directory from each entry that shares them with its predecessor.
func (c Catalog) abbreviated() Catalog {
	c.Entries = slices.Clone(c.Entries)
	for i := len(c.Entries) - 1; i > 0; i-- {
		e, previous := &c.Entries[i], c.Entries[i-1].Destination
		if file, inDir := strings.CutPrefix(
			e.Snapshot,
			previous.Dir,
		); inDir && e.Destination == previous &&
			previous.short() {
			e.Destination, e.Snapshot = Destination{}, file
		}
	}
	return c
}

// Find returns the entry for a K0smotronBackup, and whether it exists.
func (c Catalog) Find(name string) (Entry, bool) {
	if i := slices.IndexFunc(c.Entries, func(e Entry) bool { return e.Name == name }); i >= 0 {
		return c.Entries[i], true
	}
	return Entry{}, false
}

// Latest returns the newest matching entry at the current destination, or the zero value.
func (c Catalog) Latest(match func(Entry) bool) Entry {
	for _, entry := range slices.Backward(c.Entries) {
		if entry.Destination == c.Destination && match(entry) {
			return entry
		}
	}
	return Entry{}
}

// EntryOf returns the result that is recorded on an object. It ignores a result that was copied from another object.
func EntryOf(object *controlplanev1.K0smotronBackup) (Entry, bool) {
	entry := decode[Entry](object.Annotations[contract.ResultAnnotation])
	return entry, entry.Name == object.Name
}

// Encode returns a value of this package as JSON.
func Encode[T Catalog | Entry | Restore | Restores](value T) string {
	text, err := json.Marshal(value)
	if err != nil { // Encoding strings, numbers and times cannot fail.
		return ""
	}
	return string(text)
}

func decode[T any](text string) T {
	var value, zero T
	if json.Unmarshal([]byte(text), &value) != nil {
		return zero
	}
	return value
}
