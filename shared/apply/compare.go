// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// cacheSize is the number of recent comparisons and writes that an Applier keeps.
const cacheSize = 1024

// difference returns the apply configuration to send, or nil if live is up to date. live is nil for a missing object.
func (a *Applier) difference(owner, object, live client.Object, uid types.UID) (*unstructured.Unstructured, error) {
	var none *unstructured.Unstructured
	key := comparisonKey(owner, object, live, uid)
	if _, known := a.upToDate.Get(key); known {
		return none, nil
	}
	want, err := a.intent(owner, object)
	if err != nil {
		return nil, err
	}
	if uid != "" {
		want.SetUID(uid) // Set after hashing, because the UID is not part of the desired state.
	}
	if live == nil {
		return want, nil
	}
	if same, err := unchanged(want, live); err != nil || !same && !a.isAdmitted(want, live) {
		return want, err
	}
	if key != "" {
		a.upToDate.Add(key, nil)
	}
	return none, nil
}

// comparisonKey hashes all inputs of a comparison, which is much faster than comparing. It returns "" for custom
// resources and for a live object without a UID.
func comparisonKey(owner, object, live client.Object, uid types.UID) string {
	// Custom resources inherit Marshal from ObjectMeta, but that method encodes only their metadata.
	builtIn, ok := object.(interface{ Marshal() ([]byte, error) })
	ok = ok && strings.HasPrefix(reflect.TypeOf(object).Elem().PkgPath(), "k8s.io/api/")
	if !ok || live == nil || live.GetUID() == "" {
		return ""
	}
	encoded, err := builtIn.Marshal()
	if err != nil {
		return ""
	}
	hash := sha256.New()
	_, _ = fmt.Fprintln(hash, live.GetUID(), live.GetResourceVersion(), uid)
	if !isNil(owner) {
		_, _ = fmt.Fprintln(hash, owner.GetName(), owner.GetUID())
	}
	_, _ = hash.Write(encoded)
	return string(hash.Sum(nil))
}

// unchanged reports whether live contains every desired field, including the hash annotation. Additional fields in live
// are server defaults or belong to other field owners.
func unchanged(want *unstructured.Unstructured, live client.Object) (bool, error) {
	fields, err := content(live)
	if err != nil {
		return false, err
	}
	return contains(fields, withoutType(want), "") && !hasExtraSelector(want, live), nil
}

// withoutType omits apiVersion and kind, which typed objects from the cache do not have.
func withoutType(want *unstructured.Unstructured) map[string]any {
	desired := maps.Clone(want.Object)
	delete(desired, "apiVersion")
	delete(desired, "kind")
	return desired
}

// hasExtraSelector reports whether a label was added to a Service's selector, which would remove its endpoints.
func hasExtraSelector(want *unstructured.Unstructured, live client.Object) bool {
	service, ok := live.(*corev1.Service)
	desired, set, _ := unstructured.NestedStringMap(want.Object, "spec", "selector")
	return ok && set && len(service.Spec.Selector) > len(desired)
}

// contains reports whether want is a subset of live. field is the name of the field that has these values.
func contains(live, want any, field string) bool {
	switch w := want.(type) {
	case map[string]any:
		return containsObject(live, w, field)
	case []any:
		return containsList(live, w, field)
	case string:
		l, ok := live.(string)
		return ok && (l == w || (isQuantityField(field) && sameQuantity(l, w)))
	}
	return sameNumber(live, want) || reflect.DeepEqual(live, want)
}

func containsObject(live any, want map[string]any, field string) bool {
	l, ok := live.(map[string]any)
	if !ok {
		return live == nil && len(want) == 0
	}
	for key, value := range want {
		name := key
		if isQuantityField(field) {
			name = field
		}
		if !contains(l[key], value, name) {
			return false
		}
	}
	return true
}

// containsList compares lists by element. The live list may be longer only if its elements have a merge key, because
// other field owners can add elements to such a list.
func containsList(live any, want []any, field string) bool {
	l, ok := live.([]any)
	if !ok {
		return live == nil && len(want) == 0
	}
	if len(l) == len(want) && containsInOrder(l, want, field) {
		return true
	}
	return len(l) >= len(want) && containsByIdentity(l, want, field)
}

func containsInOrder(live, want []any, field string) bool {
	for i := range want {
		if !contains(live[i], want[i], field) {
			return false
		}
	}
	return true
}

func containsByIdentity(live, want []any, field string) bool {
	for _, w := range want {
		element, ok := w.(map[string]any)
		if !ok {
			return containsInSet(live, w, field)
		}
		if !containsElement(live, element, field) {
			return false
		}
	}
	return true
}

// containsInSet ignores the order of finalizers, which are the only set of scalars in child objects.
func containsInSet(live []any, want any, field string) bool {
	return field == "finalizers" && slices.Contains(live, want)
}

func containsElement(live []any, want map[string]any, field string) bool {
	key := mergeKey(want)
	if key == "" {
		return false
	}
	for _, l := range live {
		element, ok := l.(map[string]any)
		if ok && reflect.DeepEqual(element[key], want[key]) && contains(element, want, field) {
			return true
		}
	}
	return false
}

// mergeKey returns the field that identifies a list element, or "" for an element of an atomic list.
func mergeKey(element map[string]any) string {
	for _, key := range []string{"uid", "name", "mountPath", "containerPort", "port", "type", "ip"} {
		if _, ok := element[key]; ok {
			return key
		}
	}
	return ""
}

// isQuantityField reports whether the API server normalizes the quantities in a field, such as "1000m" to "1".
func isQuantityField(field string) bool {
	switch field {
	case "requests", "limits", "capacity", "hard", "sizeLimit":
		return true
	}
	return false
}

func sameQuantity(a, b string) bool {
	qa, errA := resource.ParseQuantity(a)
	qb, errB := resource.ParseQuantity(b)
	return errA == nil && errB == nil && qa.Cmp(qb) == 0
}

// sameNumber compares numbers regardless of their Go type, which depends on the decoder.
func sameNumber(a, b any) bool {
	na, okA := number(a)
	nb, okB := number(b)
	return okA && okB && na == nb
}

func number(value any) (float64, bool) {
	switch v := value.(type) {
	case int64:
		return float64(v), true
	case int32:
		return float64(v), true
	case int:
		return float64(v), true
	case float64:
		return v, true
	}
	return 0, false
}
