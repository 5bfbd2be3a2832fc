// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Restore records a restore request. Its name and snapshot identify it, so a recreated object is the same request.
type Restore struct {
	Name     string `json:"name"`
	Snapshot string `json:"snapshot"`
	// UID is the object that was accepted. A recreated object does not continue the restore.
	UID types.UID `json:"uid,omitempty"`
	// Result is a reason of the Restored condition. Cause explains why the restore was skipped.
	Result string `json:"result"`
	Cause  string `json:"cause,omitempty"`
}

// Active reports whether the request was accepted and has not finished.
func (r Restore) Active() bool { return r.Result == controlplanev1.RestoringReason }

// Restores lists the restore requests of a cluster. Only the control plane controller writes it, because it is the only
// controller that changes etcd members.
type Restores []Restore

// ReadRestores returns the requests that are recorded on the catalog Secret, which may be nil.
func ReadRestores(secret *corev1.Secret) Restores {
	if secret == nil {
		return nil
	}
	return decode[Restores](secret.Annotations[contract.RestoresAnnotation])
}

// Active returns the request in progress, or the zero value.
func (r Restores) Active() Restore {
	if i := slices.IndexFunc(r, Restore.Active); i >= 0 {
		return r[i]
	}
	return Restore{}
}

// Find returns the record for an object, from the list or else from the object itself, and whether one exists.
func (r Restores) Find(object *controlplanev1.K0smotronRestore) (Restore, bool) {
	matches := func(other Restore) bool { return other.Name == object.Name && other.Snapshot == object.Spec.Snapshot }
	if i := slices.IndexFunc(r, matches); i >= 0 {
		return r[i], true
	}
	record := decode[Restore](object.Annotations[contract.ResultAnnotation])
	if record.Active() {
		record.Result, record.Cause = controlplanev1.SkippedReason, "the record of its progress was lost"
	}
	return record, matches(record)
}

// With returns a copy in which record is the newest entry.
func (r Restores) With(record Restore) Restores {
	others := slices.DeleteFunc(slices.Clone(r), func(other Restore) bool {
		return other.Name == record.Name && other.Snapshot == record.Snapshot
	})
	return append(others[max(0, len(others)+1-maxRestores):], record)
}

// HasRoom reports whether another record can be added without dropping the oldest one.
func (r Restores) HasRoom() bool { return len(r) < maxRestores }
