// SPDX-License-Identifier: Apache-2.0

// Package apply is the only writer of Kubernetes objects.
//
// Children are written by server-side apply with one field owner, forced, and only when something is different: the
// write is skipped while the live object, as the cache shows it, carries the hash of exactly this desired object and
// still has all of its fields. The hash tells removed fields, the comparison tells drift; defaults of the server are
// neither. What is written once and never again (CAs) is created; finalizers, single fields of foreign specs and the
// status are patched narrowly, each under the resourceVersion it was computed from.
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

// Applier writes objects of one API server as one field owner. What it remembers only saves time, unless it is Limited.
type Applier struct {
	client     client.Client
	fieldOwner string
	limit      *limit
	// same holds the comparisons that have lately found nothing to write.
	same *lru.Cache
	// lastWrites maps the UIDs of recently written objects to a lastWrite.
	lastWrites *lru.Cache
	observer   Observer
}

// New returns the Applier of a field owner. The client's reads should come from a cache: Apply reads every object it is
// given. The cache must hold the objects that are applied (restricted caches hold Secrets and ConfigMaps only with the
// label cluster.x-k8s.io/cluster-name).
func New(c client.Client, fieldOwner string) *Applier {
	return &Applier{client: c, fieldOwner: fieldOwner, same: lru.New(remembered), lastWrites: lru.New(remembered)}
}

// Apply makes the objects as wanted, in the given order, and makes owner their controller; owner may be nil. nil objects
// are skipped: what is not wanted any more goes with Delete. On return every object holds its live state, with the server's
// defaults and allocations, whether or not it was written. Labels are part of the object and are not added.
func (a *Applier) Apply(ctx context.Context, owner client.Object, objects ...client.Object) error {
	for _, object := range objects {
		if isNil(object) {
			continue
		}
		if err := a.applyOne(ctx, owner, object, ""); err != nil {
			return err
		}
	}
	return nil
}

// ApplyTo is Apply for an object that exists, as the caller has read it: live. It never makes one: when live is gone
// meanwhile, the API server answers with a conflict; when another object has taken its name, with an invalid metadata.uid.
func (a *Applier) ApplyExisting(ctx context.Context, live, object client.Object) error {
	return a.ApplyExistingOwned(ctx, nil, live, object)
}

// ApplyAgain is ApplyTo for an object that has an owner. What somebody deletes on purpose stays deleted, also while the cache still
// shows it.
func (a *Applier) ApplyExistingOwned(ctx context.Context, owner, live, object client.Object) error {
	return a.applyOne(ctx, owner, object, live.GetUID())
}

// HasApplied tells whether this field owner has ever applied the object.
func (a *Applier) HasApplied(live client.Object) bool {
	_, has := live.GetAnnotations()[Annotation(a.fieldOwner)]
	return has
}

// applyOne writes to no other object than the one with a UID, unless that is empty.
func (a *Applier) applyOne(ctx context.Context, owner, object client.Object, uid types.UID) error {
	live, err := a.read(ctx, object)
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
	err = a.write(ctx, object, func() (bool, error) {
		err := a.client.Apply(ctx, client.ApplyConfigurationFromUnstructured(want),
			client.FieldOwner(a.fieldOwner), client.ForceOwnership)
		// Where admission rewrites a field of ours, every pass applies, and nothing changes.
		return live == nil || live.GetResourceVersion() != want.GetResourceVersion(), err
	})
	if err != nil {
		return fmt.Errorf("applying %s: %w", describe(want), err)
	}
	if err := assign(want, object); err != nil {
		return err
	}
	a.notifyApplied(ctx, live, object)
	return nil
}

// read is the live state of an object; nil when there is none.
func (a *Applier) read(ctx context.Context, object client.Object) (client.Object, error) {
	gvk, err := apiutil.GVKForObject(object, a.client.Scheme())
	if err != nil {
		return nil, fmt.Errorf("applying %T: %w", object, err)
	}
	live, err := a.empty(object, gvk)
	if err != nil {
		return nil, err
	}
	if err = a.client.Get(ctx, client.ObjectKeyFromObject(object), live); err == nil {
		return live, nil
	}
	if err = client.IgnoreNotFound(err); err != nil {
		err = fmt.Errorf("reading %s: %w", a.name(object), err)
	}
	return nil, err
}

// empty is an object to read into, of the same Go type as like.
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

// own makes owner the controller of object. No owner is fine.
func (a *Applier) own(owner, object client.Object) error {
	if isNil(owner) {
		return nil
	}
	if err := controllerutil.SetControllerReference(owner, object, a.client.Scheme()); err != nil {
		return fmt.Errorf("setting owner of %s: %w", object.GetName(), err)
	}
	return nil
}

// assign hands the answer of the API server over to an object of any Go type.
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

// content is the object as JSON values. It is shared with an unstructured object and must not be changed.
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

// describe names an object in errors. The name is left out where a condition would flap with it; kind and name are
// stable for all children of ours.
func describe(object *unstructured.Unstructured) string {
	return object.GetKind() + " " + object.GetName()
}

// isNil also finds a nil pointer inside the interface: a build function that returns a typed nil means "not wanted".
func isNil(object client.Object) bool {
	if object == nil {
		return true
	}
	value := reflect.ValueOf(object)
	return value.Kind() == reflect.Pointer && value.IsNil()
}

// ErrExists is returned by Create when an object of that name is already there.
var ErrExists = errors.New("object already exists")
