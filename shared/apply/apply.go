// SPDX-License-Identifier: Apache-2.0

// Package apply performs the controllers' writes to Kubernetes objects, except for Events.
//
// Child objects are written with forced server-side apply. A write is skipped if the cached object has the hash of the
// desired object and still contains all desired fields. The hash detects removed fields, the comparison detects drift,
// and both ignore server defaults. Objects that must never be overwritten, such as CAs, are written with Create.
// Finalizers, annotations, individual spec fields and the status are patched with optimistic locking.
package apply

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// Applier writes objects to one API server as one field owner.
type Applier struct {
	client     client.Client
	fieldOwner string
	// upToDate contains the keys of recent comparisons that found no difference.
	upToDate *lru.Cache
	// lastWrites maps the UIDs of recently written objects to a lastWrite.
	lastWrites *lru.Cache
	observer   Observer
	// live is optional; see WithLive.
	live client.Reader
}

// New returns an Applier for a field owner. Apply reads every object before writing it, so the client should have a
// cache that contains those objects. The managers cache only Secrets and ConfigMaps that have the label
// cluster.x-k8s.io/cluster-name.
func New(c client.Client, fieldOwner string) *Applier {
	return &Applier{client: c, fieldOwner: fieldOwner, upToDate: lru.New(cacheSize), lastWrites: lru.New(cacheSize)}
}

// WithClient returns a copy of the Applier that writes through c.
func (a *Applier) WithClient(c client.Client) *Applier {
	return &Applier{client: c, fieldOwner: a.fieldOwner, upToDate: a.upToDate, lastWrites: a.lastWrites}
}

// Apply creates or updates the objects in order, with owner as their controller unless owner is nil. It skips nil
// objects and adds no labels. On success, each object contains its live state, including server defaults, even if no
// write was necessary. If an unrelated object has the same name, Apply leaves it unchanged and returns the error of
// conditions.NameInUse.
func (a *Applier) Apply(ctx context.Context, owner client.Object, objects ...client.Object) error {
	for _, object := range objects {
		if isNil(object) {
			continue
		}
		if err := a.applyOne(ctx, owner, object, "", ""); err != nil {
			return err
		}
	}
	return nil
}

// ApplyExisting is like Apply, but only updates the object that the caller read as live. It returns a conflict if that
// object has been deleted, and an Invalid error for metadata.uid if it has been recreated.
func (a *Applier) ApplyExisting(ctx context.Context, live, object client.Object) error {
	return a.ApplyExistingOwned(ctx, nil, live, object)
}

// ApplyExistingOwned is like ApplyExisting and also makes owner the controller. It does not recreate a deleted object
// that is still in the cache.
func (a *Applier) ApplyExistingOwned(ctx context.Context, owner, live, object client.Object) error {
	return a.applyOne(ctx, owner, object, live.GetUID(), "")
}

// ApplyIfCurrent is like ApplyExisting, but also returns a conflict if live is stale. Use it if object repeats values of
// live that are changed by patches, which a stale apply would revert.
func (a *Applier) ApplyIfCurrent(ctx context.Context, live, object client.Object) error {
	return a.applyOne(ctx, nil, object, live.GetUID(), live.GetResourceVersion())
}

// HasApplied reports whether this field owner has ever applied the object.
func (a *Applier) HasApplied(live client.Object) bool {
	_, has := live.GetAnnotations()[Annotation(a.fieldOwner)]
	return has
}

// applyOne applies one object. A non-empty uid or resource version is a precondition for the write.
func (a *Applier) applyOne(ctx context.Context, owner, object client.Object, uid types.UID, version string) error {
	live, err := a.read(ctx, a.client, object)
	if err != nil {
		return err
	}
	want, err := a.difference(owner, object, live, uid)
	if err != nil {
		return err
	}
	if want == nil {
		reflect.ValueOf(object).Elem().Set(reflect.ValueOf(live).Elem())
		return nil
	}
	if err := a.checkOwnership(ctx, want, live); err != nil {
		return err
	}
	want.SetResourceVersion(version)
	sent := want.DeepCopy()
	// Admission may treat a creation differently, so only the mutations of an update are recorded.
	if err = a.send(ctx, want); err == nil && live != nil {
		err = a.recordMutations(ctx, owner, object, sent, want)
	}
	if err != nil {
		return err
	}
	if !isNil(owner) {
		if err := a.dropRestoreManager(ctx, want); err != nil {
			return err
		}
	}
	if err := assign(want, object); err != nil {
		return err
	}
	a.notifyApplied(ctx, live, object)
	return nil
}

// read returns the current state of an object, or nil if it does not exist.
func (a *Applier) read(ctx context.Context, reader client.Reader, object client.Object) (client.Object, error) {
	gvk, err := apiutil.GVKForObject(object, a.client.Scheme())
	if err != nil {
		return nil, fmt.Errorf("applying %T: %w", object, err)
	}
	live, err := a.empty(object, gvk)
	if err != nil {
		return nil, err
	}
	if err = reader.Get(ctx, client.ObjectKeyFromObject(object), live); err == nil {
		return live, nil
	}
	if err = client.IgnoreNotFound(err); err != nil {
		err = fmt.Errorf("reading %s: %w", a.name(object), err)
	}
	return nil, err
}

// empty returns a new object with the same Go type as like.
func (a *Applier) empty(like client.Object, gvk schema.GroupVersionKind) (client.Object, error) {
	if _, ok := like.(*unstructured.Unstructured); ok {
		object := &unstructured.Unstructured{}
		object.SetGroupVersionKind(gvk)
		return object, nil
	}
	fresh, err := a.client.Scheme().New(gvk)
	if err != nil {
		return nil, err
	}
	object, ok := fresh.(client.Object)
	if !ok {
		return nil, fmt.Errorf("%s is not an API object", gvk.Kind)
	}
	return object, nil
}

// setController makes owner the controller of object, unless owner is nil.
func (a *Applier) setController(owner, object client.Object) error {
	if isNil(owner) {
		return nil
	}
	if err := controllerutil.SetControllerReference(owner, object, a.client.Scheme()); err != nil {
		return fmt.Errorf("setting owner of %s: %w", object.GetName(), err)
	}
	return nil
}

// assign copies a response from the API server into a typed or unstructured object.
func assign(from *unstructured.Unstructured, to client.Object) error {
	if target, ok := to.(*unstructured.Unstructured); ok {
		target.Object = from.Object
		return nil
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(from.Object, to); err != nil {
		return fmt.Errorf("reading back %s: %w", to.GetName(), err)
	}
	return nil
}

// content returns the object as JSON values. The result may share memory with object and must not be modified.
func content(object runtime.Object) (map[string]any, error) {
	if u, ok := object.(*unstructured.Unstructured); ok {
		return u.Object, nil
	}
	converted, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, fmt.Errorf("converting %T: %w", object, err)
	}
	return converted, nil
}

// describe returns "<kind> <name>" for error messages.
func describe(object *unstructured.Unstructured) string {
	return object.GetKind() + " " + object.GetName()
}

// isNil also detects typed nil pointers, which builders return for objects that are not needed.
func isNil(object client.Object) bool {
	if object == nil {
		return true
	}
	value := reflect.ValueOf(object)
	return value.Kind() == reflect.Pointer && value.IsNil()
}

// ErrExists is returned by Create if an object with the same name already exists.
var ErrExists = errors.New("object already exists")
