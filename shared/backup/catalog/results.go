// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/record"
)

// ResultAnnotation contains the [Results] of an object.
const ResultAnnotation = "k0smotron.io/result"

// maxRestores keeps the annotation within its size limit.
const maxRestores = 100

// Results prevents finished requests from running again. A backup or restore object carries its own result, which
// survives a move or a management cluster restore. The cluster's identity Secret carries the results of all restores,
// which cannot be rebuilt from the store.
type Results struct {
	Backup   Entry    `json:"backup,omitzero"`
	Restores Restores `json:"restores,omitempty"`
}

// ResultsFormat returns the format of [ResultAnnotation].
func ResultsFormat() record.Format[Results] {
	return record.Format[Results]{Key: ResultAnnotation, Version: 1}
}

// Import adds the result on a backup object unless it is known, or was copied from another object.
func (c *Catalog) Import(object metav1.Object) {
	entry := ResultsFormat().Get(object).Backup
	if _, known := c.Find(entry.Name); entry.Name == object.GetName() && !known && !entry.Generated {
		c.put(entry)
	}
}

// Pending reports whether a backup object has no result. An object with an unreadable result is not pending.
func (c *Catalog) Pending(object metav1.Object) bool {
	_, finished := c.Find(object.GetName())
	return !finished && ResultsFormat().Check(object) == nil
}

// Restore records a restore request. Its name and snapshot identify it, so a recreated object is the same request.
type Restore struct {
	Name     string `json:"name"`
	Snapshot string `json:"snapshot"`
	// UID is the object that was accepted. A recreated object does not continue the restore.
	UID types.UID `json:"uid,omitempty"`
	// Result is a reason of the Restored condition. Cause explains the result or the progress.
	Result string `json:"result"`
	Cause  string `json:"cause,omitempty"`
	// Confirmations is the number of confirmations that the cluster has used, up to and including this request.
	Confirmations int64 `json:"confirmations,omitempty"`
	// Undo is the snapshot of the data that a rollback replaced.
	Undo string `json:"undo,omitempty"`
	// Progress is the zero value once no step remains.
	Progress Progress `json:"progress,omitzero"`
}

// Progress is the state of an unfinished request. The provider defines its phases.
type Progress struct {
	Phase string `json:"phase"`
	// Since is the start of the phase in Unix seconds.
	Since int64 `json:"since"`
	// Minor is the Kubernetes minor version that must start on the restored data.
	Minor int `json:"minor,omitempty"`
	// Source and Target are the objects that store the replaced and the restored data.
	Source types.UID `json:"source,omitempty"`
	Target types.UID `json:"target,omitempty"`
}

// Active reports whether the request was accepted and has not finished.
func (r Restore) Active() bool { return r.Result == RestoringReason }

// Skipped returns the record of a request that must never run.
func (r Restore) Skipped(cause string) Restore {
	r.Result, r.Cause, r.Progress = SkippedReason, cause, Progress{}
	return r
}

// Restores lists the restore requests of a cluster. Only the control plane controller writes it, because it is the only
// controller that changes etcd members.
type Restores []Restore

// Active returns the request in progress, or the zero value.
func (r Restores) Active() Restore {
	if i := slices.IndexFunc(r, Restore.Active); i >= 0 {
		return r[i]
	}
	return Restore{}
}

// Find returns the record for an object, from the list or else from the object itself, and whether one exists.
func (r Restores) Find(object metav1.Object, snapshot string) (Restore, bool) {
	all := slices.Concat(r, ResultsFormat().Get(object).Restores)
	i := slices.IndexFunc(
		all,
		func(other Restore) bool { return other.Name == object.GetName() && other.Snapshot == snapshot },
	)
	switch {
	case i < 0:
		return Restore{}, false
	case i >= len(r) && all[i].Active():
		return all[i].Skipped("the record of its progress was lost"), true
	}
	return all[i], true
}

// PermitsVersion reports whether the active request starts the minor version of a k0s version.
func (r Restores) PermitsVersion(text string) bool {
	version, err := k0sversion.Parse(text)
	return err == nil && k0sversion.CheckSupported(version) == nil && version.Minor() == r.Active().Progress.Minor
}

// Confirmations returns the number of confirmations that the cluster has used.
func (r Restores) Confirmations() (used int64) {
	for _, restore := range r {
		used = max(used, restore.Confirmations)
	}
	return used
}

// With returns a copy in which restore is the newest entry.
func (r Restores) With(restore Restore) Restores {
	restore.Confirmations = max(restore.Confirmations, r.Confirmations()) // The count must outlive dropped records.
	others := slices.DeleteFunc(slices.Clone(r), restore.sameRequest)
	return append(others[max(0, len(others)+1-maxRestores):], restore)
}

// HasRoom reports whether another record can be added without dropping the oldest one.
func (r Restores) HasRoom() bool { return len(r) < maxRestores }

// Merge adds the finished requests of another copy of the list, so that restoring an older copy loses no result.
func (r Restores) Merge(other Restores) Restores {
	merged := slices.Clone(r)
	for _, restore := range slices.Backward(other) {
		switch i := slices.IndexFunc(merged, restore.sameRequest); {
		case restore.Active():
		case i < 0 && merged.HasRoom():
			merged = slices.Insert(merged, 0, restore)
		case i >= 0 && merged[i].Active():
			merged[i] = restore
		}
	}
	return merged
}

func (r Restore) sameRequest(other Restore) bool {
	return r.Name == other.Name && r.Snapshot == other.Snapshot
}
