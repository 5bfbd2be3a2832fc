// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// Create creates an object that must never be overwritten, with owner as its controller unless owner is nil. It returns
// ErrExists if the name is in use. On success, object contains the live state.
func (a *Applier) Create(ctx context.Context, owner, object client.Object) error {
	if err := a.setController(owner, object); err != nil {
		return err
	}
	err := a.client.Create(ctx, object, client.FieldOwner(a.fieldOwner))
	if apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("creating %s: %w", a.name(object), ErrExists)
	}
	if err != nil {
		return fmt.Errorf("creating %s: %w", a.name(object), err)
	}
	a.swapLastWrite(object, lastWrite{resourceVersion: object.GetResourceVersion()})
	a.notify(ctx, Created, object)
	return nil
}

// Validate returns the API server's response to creating an object, without storing it.
func (a *Applier) Validate(ctx context.Context, object client.Object) error {
	if err := a.client.Create(ctx, object, client.FieldOwner(a.fieldOwner), client.DryRunAll); err != nil {
		return fmt.Errorf("validating %s: %w", a.name(object), err)
	}
	return nil
}

// Delete deletes an object, with its UID as a precondition if the UID is set. It does nothing if the object is nil, is
// already being deleted or no longer exists.
func (a *Applier) Delete(ctx context.Context, object client.Object) error {
	if isNil(object) || !object.GetDeletionTimestamp().IsZero() {
		return nil
	}
	var options []client.DeleteOption
	if uid := object.GetUID(); uid != "" {
		options = append(options, client.Preconditions{UID: &uid})
	}
	options = append(options, client.PropagationPolicy(metav1.DeletePropagationBackground))
	err := a.client.Delete(ctx, object, options...)
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting %s: %w", a.name(object), err)
	}
	if err == nil && !a.swapLastWrite(object, lastWrite{deleted: true}).deleted {
		a.notify(ctx, Deleted, object)
	}
	return nil
}

// name returns "<kind> <name>" for error messages.
func (a *Applier) name(object client.Object) string { return a.kind(object) + " " + object.GetName() }

func (a *Applier) kind(object client.Object) string {
	gvk, err := apiutil.GVKForObject(object, a.client.Scheme())
	if err != nil {
		return fmt.Sprintf("%T", object)
	}
	return gvk.Kind
}
