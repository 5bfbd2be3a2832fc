// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"
	"maps"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Annotate sets one annotation on an object that other controllers also write. It sends a request only if the value
// changes, and returns a conflict if object is stale. On success, object has the annotation and the new
// resourceVersion.
func (a *Applier) Annotate(ctx context.Context, object client.Object, key, value string) error {
	if current, set := object.GetAnnotations()[key]; set && current == value {
		return nil
	}
	annotations := maps.Clone(object.GetAnnotations())
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[key] = value
	return a.patchAnnotations(ctx, object, annotations)
}

// RemoveAnnotation removes an annotation if it is set. It ignores NotFound errors.
func (a *Applier) RemoveAnnotation(ctx context.Context, object client.Object, key string) error {
	if _, set := object.GetAnnotations()[key]; !set {
		return nil
	}
	rest := maps.Clone(object.GetAnnotations())
	delete(rest, key)
	return client.IgnoreNotFound(a.patchAnnotations(ctx, object, rest))
}

func (a *Applier) patchAnnotations(ctx context.Context, object client.Object, annotations map[string]string) error {
	from, err := a.header(object, object)
	if err != nil {
		return err
	}
	from.SetAnnotations(object.GetAnnotations())
	to := from.DeepCopy()
	to.SetAnnotations(annotations)
	if err := a.client.Patch(ctx, to, lockedMerge(from), client.FieldOwner(a.fieldOwner)); err != nil {
		return fmt.Errorf("patching annotations of %s: %w", a.name(object), err)
	}
	object.SetAnnotations(annotations)
	copyVersion(object, to)
	return nil
}
