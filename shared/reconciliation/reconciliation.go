// SPDX-License-Identifier: Apache-2.0

// Package reconciliation contains the steps that every reconciler shares: writing the status once at the end of a
// reconcile, and retrying after a conflict.
package reconciliation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// conflictDelay gives the cache time to receive the newer version of an object after a conflict.
const conflictDelay = time.Second

// Target is the object being reconciled.
type Target interface {
	client.Object
	// SetObservedGeneration records the generation that the status describes.
	SetObservedGeneration(generation int64)
}

// StatusWriter patches the status of an object. apply.Applier implements it.
type StatusWriter interface {
	// PatchStatus patches the difference between the two statuses, if there is one. It returns a conflict if the
	// live object is newer than after.
	PatchStatus(ctx context.Context, before, after client.Object) error
	// WaitForCache waits briefly until the cache has the object's resourceVersion or a newer one.
	WaitForCache(ctx context.Context, object client.Object)
}

// Func performs one reconcile and sets the status of the target in memory. requeueAfter is 0 if a watch triggers the
// next reconcile.
type Func func(ctx context.Context) (requeueAfter time.Duration, err error)

// Run calls reconcileTarget and then patches the status of target, even after an error. observedGeneration is updated
// only on success. A conflict causes a requeue instead of an error.
//
// If target was written, Run waits for the cache. Otherwise a watch on a child object could start the next reconcile with
// a stale target, and its writes would conflict.
func Run(ctx context.Context, writer StatusWriter, target Target, reconcileTarget Func) (ctrl.Result, error) {
	before, ok := target.DeepCopyObject().(client.Object)
	if !ok {
		return ctrl.Result{}, fmt.Errorf("copying %T: the copy is not a client.Object", target)
	}
	requeueAfter, err := reconcileTarget(ctx)
	if err == nil {
		target.SetObservedGeneration(target.GetGeneration())
	}
	patchErr := writer.PatchStatus(ctx, before, target)
	if apierrors.IsNotFound(patchErr) && !target.GetDeletionTimestamp().IsZero() {
		patchErr = nil // The last finalizer was removed, so the object no longer exists.
	}
	if target.GetResourceVersion() != before.GetResourceVersion() {
		writer.WaitForCache(ctx, target)
	}
	if err := errors.Join(err, patchErr); err != nil {
		return resultForError(ctx, err)
	}
	return ctrl.Result{RequeueAfter: requeueAfter}, nil
}

// RequeueOnConflict wraps a reconciler so that a conflict causes a requeue after one second. Conflicts are expected
// when reading from a cache, but controller-runtime would log them and count them as errors.
func RequeueOnConflict(next reconcile.Reconciler) reconcile.Reconciler {
	return reconcile.Func(func(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
		result, err := next.Reconcile(ctx, request)
		if err != nil {
			return resultForError(ctx, err)
		}
		return result, nil
	})
}

func resultForError(ctx context.Context, err error) (ctrl.Result, error) {
	if !onlyConflicts(err) {
		return ctrl.Result{}, err
	}
	ctrl.LoggerFrom(ctx).V(4).Info("Requeuing after a conflict", "reason", err.Error())
	return ctrl.Result{RequeueAfter: conflictDelay}, nil
}

// onlyConflicts reports whether every error that err wraps or joins is a conflict.
func onlyConflicts(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(part error) bool { return !onlyConflicts(part) })
	}
	if wrapped := errors.Unwrap(err); wrapped != nil {
		return onlyConflicts(wrapped)
	}
	return apierrors.IsConflict(err)
}
