// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Operation is the effect of a write.
type Operation string

// The operations that an [Observer] receives.
const (
	Created Operation = "Created"
	Updated Operation = "Updated"
	Deleted Operation = "Deleted"
)

// Change describes a successful write that changed an object.
type Change struct {
	// Operation is the effect of the write.
	Operation Operation
	// Kind is the kind of Object, such as "Secret".
	Kind string
	// Object is the object that the caller passed to the Applier.
	Object client.Object
}

// Observer is called synchronously after each change.
type Observer func(ctx context.Context, change Change)

// WithObserver returns a copy of the Applier that reports every object that it applies, creates or deletes to observer,
// which may be nil. It does not report writes that had no effect, or patches to metadata, spec or status.
func (a *Applier) WithObserver(observer Observer) *Applier {
	observed := *a
	observed.observer = observer
	return &observed
}

// lastWrite describes the most recent write to an object. A stale cache can cause a reconcile to repeat a write, and the
// repetition must not be reported.
type lastWrite struct {
	hash, resourceVersion string
	deleted               bool
}

// swapLastWrite stores the most recent write to object and returns the previous one, or the zero value.
func (a *Applier) swapLastWrite(object client.Object, write lastWrite) lastWrite {
	const maxEntrySize = 256 // The values may come from an untrusted API server.
	if object.GetUID() == "" || len(object.GetUID())+len(write.hash)+len(write.resourceVersion) > maxEntrySize {
		return lastWrite{}
	}
	entry, _ := a.lastWrites.Get(object.GetUID())
	a.lastWrites.Add(object.GetUID(), write)
	previous, _ := entry.(lastWrite)
	return previous
}

// notifyApplied reports a server-side apply. cached is the object before the request, or nil if it was not found.
func (a *Applier) notifyApplied(ctx context.Context, cached, applied client.Object) {
	hash := applied.GetAnnotations()[Annotation(a.fieldOwner)]
	previous := a.swapLastWrite(applied, lastWrite{hash: hash, resourceVersion: applied.GetResourceVersion()})
	missing := cached == nil || cached.GetUID() != applied.GetUID()
	switch {
	case previous.hash == hash && (missing || isOlderThan(cached, previous.resourceVersion)):
		// The request repeated a write that the cache does not show yet.
	case missing && previous == lastWrite{} && a.isNew(applied):
		a.notify(ctx, Created, applied)
	case missing || cached.GetResourceVersion() != applied.GetResourceVersion():
		a.notify(ctx, Updated, applied)
	}
}

// isNew reports whether the only write to an object is the one with which this field owner created it. An object can be
// missing from the cache without being new, for example a user-provided Secret without labels.
func (a *Applier) isNew(object client.Object) bool {
	created := object.GetCreationTimestamp()
	return !slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager != a.fieldOwner || !created.IsZero() && created.Before(entry.Time)
	})
}

func isOlderThan(object client.Object, resourceVersion string) bool {
	order, err := resourceversion.CompareResourceVersion(object.GetResourceVersion(), resourceVersion)
	return err == nil && order < 0
}

func (a *Applier) notify(ctx context.Context, operation Operation, object client.Object) {
	if a.observer != nil {
		a.observer(ctx, Change{Operation: operation, Kind: a.kind(object), Object: object})
	}
}
