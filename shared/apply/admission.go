// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A mutating admission controller can replace desired values, such as an image. That looks like drift, but applying the
// object again cannot correct it, and may restart pods. The Applier therefore records a hash of the replaced values on
// the object, and accepts exactly those values until the desired object changes.

// admittedPrefix, followed by the field owner, is the annotation that contains the result of mutationHash.
const admittedPrefix = "admitted.k0smotron.io/"

// DryRun returns the API server's response to applying an object, without storing or modifying the object.
func (a *Applier) DryRun(ctx context.Context, owner, object client.Object) error {
	want, err := a.intent(owner, object)
	if err != nil {
		return err
	}
	return a.send(ctx, want, client.DryRunAll)
}

// send applies want and replaces it with the response.
func (a *Applier) send(ctx context.Context, want *unstructured.Unstructured, options ...client.ApplyOption) error {
	options = append(options, client.FieldOwner(a.fieldOwner), client.ForceOwnership)
	if err := a.client.Apply(ctx, client.ApplyConfigurationFromUnstructured(want), options...); err != nil {
		return fmt.Errorf("applying %s: %w", describe(want), err)
	}
	return nil
}

// recordMutations updates response if admission has replaced values of want, the apply configuration of object. It
// repeats the apply, because a patch would pass the mutated values through admission a second time.
func (a *Applier) recordMutations(
	ctx context.Context, owner, object client.Object, want, response *unstructured.Unstructured,
) error {
	admitted, err := a.empty(object, want.GroupVersionKind()) // Later comparisons also use the Go type.
	if err == nil {
		err = assign(response, admitted)
	}
	if err != nil {
		return err
	}
	if want.GetResourceVersion() != "" {
		want.SetResourceVersion(admitted.GetResourceVersion()) // It is a precondition, not a desired value.
	}
	hash, err := a.mutationHash(want, admitted)
	if err != nil || hash == "" {
		return err
	}
	intermediate := comparisonKey(owner, object, admitted, want.GetUID())
	response.Object = want.DeepCopy().Object
	response.SetUID(admitted.GetUID())
	response.SetAnnotations(labels.Merge(want.GetAnnotations(), labels.Set{admittedPrefix + a.fieldOwner: hash}))
	if err = a.send(ctx, response); err == nil && intermediate != "" {
		a.upToDate.Add(intermediate, nil) // The next reconcile may read that version from the cache.
	}
	return err
}

// isAdmitted reports whether live differs from want only in the recorded mutations.
func (a *Applier) isAdmitted(want *unstructured.Unstructured, live client.Object) bool {
	recorded := live.GetAnnotations()[admittedPrefix+a.fieldOwner]
	if recorded == "" || hasExtraSelector(want, live) {
		return false
	}
	hash, err := a.mutationHash(want, live)
	return err == nil && hash == recorded
}

// mutationHash identifies want and the values of live that differ from it. It returns "" if there are none.
func (a *Applier) mutationHash(want *unstructured.Unstructured, live client.Object) (string, error) {
	fields, err := content(live)
	desired := withoutType(want)
	if err != nil || contains(fields, desired, "") {
		return "", err
	}
	return hashOf(&unstructured.Unstructured{Object: map[string]any{
		"applied": want.GetAnnotations()[Annotation(a.fieldOwner)], "replaced": replaced(fields, desired),
	}})
}

// replaced returns the parts of live that differ from want. It omits the fields that want does not set.
func replaced(live, want any) any {
	switch w := want.(type) {
	case map[string]any:
		l, _ := live.(map[string]any)
		result := map[string]any{}
		for key, value := range w {
			if !contains(l[key], value, key) {
				result[key] = replaced(l[key], value)
			}
		}
		return result
	case []any:
		l, _ := live.([]any)
		return replacedElements(l, w)
	}
	return live
}

// replacedElements returns the whole live list, unless each desired element can be identified in it.
func replacedElements(live, want []any) []any {
	result, used := make([]any, 0, len(want)), map[int]bool{}
	for _, w := range want {
		element, _ := w.(map[string]any)
		key := mergeKey(element)
		at := slices.IndexFunc(live, func(l any) bool {
			candidate, _ := l.(map[string]any)
			return key != "" && reflect.DeepEqual(candidate[key], element[key])
		})
		if at < 0 || used[at] {
			return live
		}
		result, used[at] = append(result, replaced(live[at], w)), true
	}
	return result
}
