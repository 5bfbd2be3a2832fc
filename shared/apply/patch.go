// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// PatchStatus patches the difference between the statuses of before and after, if there is one. It returns a conflict
// if the live object is newer than after, because the status was computed from stale data. On success, it updates only
// the resourceVersion of after.
func (a *Applier) PatchStatus(ctx context.Context, before, after client.Object) error {
	from, to, err := a.sections(before, after, "status")
	if err != nil || reflect.DeepEqual(from.Object, to.Object) {
		return err
	}
	err = a.client.Status().Patch(ctx, to, lockedMerge(from), client.FieldOwner(a.fieldOwner))
	if err != nil {
		return fmt.Errorf("patching status of %s: %w", a.name(after), err)
	}
	after.SetResourceVersion(to.GetResourceVersion())
	return nil
}

// PatchSpec patches the difference between the specs of before and after, if there is one. It is for the few spec
// fields that a provider sets, such as spec.controlPlaneEndpoint and a Node's spec.providerID. It returns a conflict if
// after is stale. On success, it updates the resourceVersion and generation of after.
func (a *Applier) PatchSpec(ctx context.Context, before, after client.Object) error {
	return a.patchSection(ctx, before, after, "spec")
}

// PatchData is like PatchSpec, for the data of a Secret or ConfigMap.
func (a *Applier) PatchData(ctx context.Context, before, after client.Object) error {
	return a.patchSection(ctx, before, after, "data")
}

func (a *Applier) patchSection(ctx context.Context, before, after client.Object, field string) error {
	from, to, err := a.sections(before, after, field)
	if err != nil || reflect.DeepEqual(from.Object, to.Object) {
		return err
	}
	if err := a.client.Patch(ctx, to, lockedMerge(from), client.FieldOwner(a.fieldOwner)); err != nil {
		return fmt.Errorf("patching %s of %s: %w", field, a.name(after), err)
	}
	copyVersion(after, to)
	return nil
}

// Edit calls change and atomically patches any resulting changes to the finalizers, annotations and spec of object. It
// returns a conflict if object is stale. On error, it reverts the changes to object.
func (a *Applier) Edit(ctx context.Context, object client.Object, change func()) (err error) {
	before, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return fmt.Errorf("copying %s: the copy is not a client.Object", a.name(object))
	}
	if change(); reflect.DeepEqual(before, object) {
		return nil
	}
	defer func() {
		if err != nil {
			reflect.ValueOf(object).Elem().Set(reflect.ValueOf(before).Elem())
		}
	}()
	from, to, err := a.sections(before, object, "spec")
	if err != nil {
		return err
	}
	from.SetFinalizers(before.GetFinalizers())
	from.SetAnnotations(before.GetAnnotations())
	to.SetFinalizers(object.GetFinalizers())
	to.SetAnnotations(object.GetAnnotations())
	if err := a.client.Patch(ctx, to, lockedMerge(from), client.FieldOwner(a.fieldOwner)); err != nil {
		return fmt.Errorf("patching %s: %w", a.name(object), err)
	}
	copyVersion(object, to)
	return nil
}

// EnsureFinalizer adds a finalizer and updates the resourceVersion of object. It does nothing if the finalizer is
// present or the object is being deleted.
func (a *Applier) EnsureFinalizer(ctx context.Context, object client.Object, finalizer string) error {
	if controllerutil.ContainsFinalizer(object, finalizer) || !object.GetDeletionTimestamp().IsZero() {
		return nil
	}
	return a.patchFinalizers(ctx, object, append(slices.Clone(object.GetFinalizers()), finalizer))
}

// RemoveFinalizer removes a finalizer if it is present. It ignores NotFound errors.
func (a *Applier) RemoveFinalizer(ctx context.Context, object client.Object, finalizer string) error {
	if !controllerutil.ContainsFinalizer(object, finalizer) {
		return nil
	}
	rest := slices.DeleteFunc(slices.Clone(object.GetFinalizers()), func(f string) bool { return f == finalizer })
	return client.IgnoreNotFound(a.patchFinalizers(ctx, object, rest))
}

func (a *Applier) patchFinalizers(ctx context.Context, object client.Object, finalizers []string) error {
	from, err := a.header(object, object)
	if err != nil {
		return err
	}
	from.SetFinalizers(object.GetFinalizers())
	to := from.DeepCopy()
	to.SetFinalizers(finalizers)
	if err := a.client.Patch(ctx, to, lockedMerge(from), client.FieldOwner(a.fieldOwner)); err != nil {
		return fmt.Errorf("patching finalizers of %s: %w", a.name(object), err)
	}
	object.SetFinalizers(finalizers)
	copyVersion(object, to)
	return nil
}

// sections reduces both objects to one top-level field. Both results have the resourceVersion of the second object.
func (a *Applier) sections(before, after client.Object, field string) (from, to *unstructured.Unstructured, err error) {
	from, err = a.header(before, after)
	if err != nil {
		return nil, nil, err
	}
	to = from.DeepCopy()
	if err := copyField(before, from, field); err != nil {
		return nil, nil, err
	}
	return from, to, copyField(after, to, field)
}

func (a *Applier) header(before, after client.Object) (*unstructured.Unstructured, error) {
	gvk, err := apiutil.GVKForObject(after, a.client.Scheme())
	if err != nil {
		return nil, fmt.Errorf("patching %T: %w", after, err)
	}
	if client.ObjectKeyFromObject(before) != client.ObjectKeyFromObject(after) {
		return nil, fmt.Errorf("patching %s: before and after are different objects", a.name(after))
	}
	header := &unstructured.Unstructured{Object: map[string]any{}}
	header.SetGroupVersionKind(gvk)
	header.SetNamespace(after.GetNamespace())
	header.SetName(after.GetName())
	header.SetResourceVersion(after.GetResourceVersion())
	return header, nil
}

func copyField(from client.Object, to *unstructured.Unstructured, field string) error {
	fields, err := content(from)
	if err != nil {
		return err
	}
	if value, ok := fields[field]; ok {
		to.Object[field] = runtime.DeepCopyJSONValue(value)
	}
	return nil
}

// lockedMerge returns a merge patch with optimistic locking.
func lockedMerge(from client.Object) client.Patch {
	return client.MergeFromWithOptions(from, client.MergeFromWithOptimisticLock{})
}

// copyVersion copies only the resourceVersion and generation, because object may have a status that is not written yet.
func copyVersion(object, written client.Object) {
	object.SetResourceVersion(written.GetResourceVersion())
	object.SetGeneration(written.GetGeneration())
}
