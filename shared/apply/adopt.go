// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// Adopt makes owner the controller of an object that has no controller. It also updates a reference to owner that has
// an old UID, as after a restore, or an old API version, as Cluster API requires. It sends a request only if the
// reference changes. It returns a *controllerutil.AlreadyOwnedError if the object has a different controller.
func (a *Applier) Adopt(ctx context.Context, owner, object client.Object) error {
	gvk, err := apiutil.GVKForObject(owner, a.client.Scheme())
	if err != nil {
		return fmt.Errorf("adopting %s: %w", a.name(object), err)
	}
	controller := metav1.GetControllerOf(object)
	if controller != nil && isCurrentReference(*controller, gvk, owner) {
		return nil
	}
	return a.patchOwners(ctx, object, func(to client.Object) error {
		to.SetOwnerReferences(slices.DeleteFunc(to.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
			return ref.Kind == gvk.Kind && ref.Name == owner.GetName() && groupOf(ref) == gvk.Group
		}))
		return a.setController(owner, to)
	})
}

// AddOwner adds a non-controller owner reference, for objects such as templates that several Clusters can share. It
// replaces a reference to owner that has an old UID or API version. It sends a request only if the references change.
func (a *Applier) AddOwner(ctx context.Context, owner, object client.Object) error {
	gvk, err := apiutil.GVKForObject(owner, a.client.Scheme())
	if err != nil {
		return fmt.Errorf("updating the owners of %s: %w", a.name(object), err)
	}
	if slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
		return isCurrentReference(ref, gvk, owner)
	}) {
		return nil
	}
	return a.patchOwners(ctx, object, func(to client.Object) error {
		return controllerutil.SetOwnerReference(owner, to, a.client.Scheme())
	})
}

// Disown removes the reference to owner, if there is one, so that the object is not garbage collected with owner.
func (a *Applier) Disown(ctx context.Context, owner, object client.Object) error {
	others := slices.DeleteFunc(slices.Clone(object.GetOwnerReferences()), func(ref metav1.OwnerReference) bool {
		return ref.UID == owner.GetUID()
	})
	if len(others) == len(object.GetOwnerReferences()) {
		return nil
	}
	return a.patchOwners(ctx, object, func(to client.Object) error {
		to.SetOwnerReferences(others)
		return nil
	})
}

// patchOwners patches the owner references that change sets. It returns a conflict if object is stale.
func (a *Applier) patchOwners(ctx context.Context, object client.Object, change func(to client.Object) error) error {
	from, err := a.header(object, object)
	if err != nil {
		return err
	}
	from.SetOwnerReferences(object.GetOwnerReferences())
	to := from.DeepCopy()
	if err := change(to); err != nil {
		return fmt.Errorf("updating the owners of %s: %w", a.name(object), err)
	}
	if err := a.client.Patch(ctx, to, lockedMerge(from), client.FieldOwner(a.fieldOwner)); err != nil {
		return fmt.Errorf("updating the owners of %s: %w", a.name(object), err)
	}
	object.SetOwnerReferences(to.GetOwnerReferences())
	copyVersion(object, to)
	return nil
}

// isCurrentReference reports whether ref has the current UID and API version of owner.
func isCurrentReference(ref metav1.OwnerReference, gvk schema.GroupVersionKind, owner client.Object) bool {
	return ref.UID == owner.GetUID() && ref.APIVersion == gvk.GroupVersion().String()
}

func groupOf(ref metav1.OwnerReference) string {
	return schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
}
