// SPDX-License-Identifier: Apache-2.0

// Package catalog defines the record of a cluster's backups and restores. It is stored in a Secret that the Cluster
// owns, so it outlives the control plane object, the K0smotronBackups and K0smotronRestores, and their status.
package catalog

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	dataKey = "catalog.json"
	// maxEntries and maxRestores keep the Secret and its annotations within their size limits.
	maxEntries, maxRestores = 400, 100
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
}

// Destination is a directory in a volume or bucket.
type Destination struct {
	Location string `json:"location"`
	Dir      string `json:"dir"`
}

// Entry is the result of a backup.
type Entry struct {
	// Name is the name of the K0smotronBackup. Generated is true if the provider creates that object.
	Name        string      `json:"name"`
	Generated   bool        `json:"generated,omitempty"`
	Destination Destination `json:"destination"`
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
	return decode[Catalog](string(secret.Data[dataKey]))
}

// Data returns the data of the Secret. If there are too many entries, it omits old ones, unverified entries first.
func (c Catalog) Data() map[string][]byte {
	c.Entries = slices.Clone(c.Entries)
	for len(c.Entries) > maxEntries {
		i := max(0, slices.IndexFunc(c.Entries[:len(c.Entries)-recentEntries], func(e Entry) bool { return !e.Verified() }))
		c.Entries = slices.Delete(c.Entries, i, i+1)
	}
	return map[string][]byte{dataKey: []byte(Encode(c))}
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
