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

// remembered is how many comparisons an Applier keeps: those of the clusters that are looked at again and again just now.
const remembered = 1024

// difference is what has to be sent for live, which may be nil, to become as object is; nil when it is so already.
func (a *Applier) difference(owner, object, live client.Object, uid types.UID) (*unstructured.Unstructured, error) {
	var none *unstructured.Unstructured
	key := comparison(owner, object, live, uid)
	if _, known := a.same.Get(key); known {
		return none, nil
	}
	want, err := a.intent(owner, object)
	if err != nil {
		return nil, err
	}
	if uid != "" {
		want.SetUID(uid) // After the hash, which is about wishes.
	}
	if live == nil {
		return want, nil
	}
	if same, err := unchanged(want, live); err != nil || !same {
		return want, err
	}
	if key != "" {
		a.same.Add(key, nil)
	}
	return none, nil
}

// comparison names all that decides whether an object is written, in much less time than it takes to find that out. It is
// empty for other kinds than those of Kubernetes itself, and when no API server has made live.
func comparison(owner, object, live client.Object, uid types.UID) string {
	// Other kinds have this method, too, but it is that of their metadata.
	builtIn, ok := object.(interface{ Marshal() ([]byte, error) })
	ok = ok && strings.HasPrefix(reflect.TypeOf(object).Elem().PkgPath(), "k8s.io/api/")
	if !ok || live == nil || live.GetUID() == "" {
		return ""
	}
	wish, err := builtIn.Marshal()
	if err != nil {
		return ""
	}
	hash := sha256.New()
	_, _ = fmt.Fprintln(hash, live.GetUID(), live.GetResourceVersion(), uid)
	if !isNil(owner) {
		_, _ = fmt.Fprintln(hash, owner.GetName(), owner.GetUID())
	}
	_, _ = hash.Write(wish)
	return string(hash.Sum(nil))
}

// unchanged says whether live is what applying want again would leave: it has every field of want, among them the
// annotation with the hash of want. Fields that only live has are the server's defaults or somebody else's.
func unchanged(want *unstructured.Unstructured, live client.Object) (bool, error) {
	fields, err := content(live)
	if err != nil {
		return false, err
	}
	desired := maps.Clone(want.Object)
	delete(desired, "apiVersion") // The cache leaves both out of typed objects.
	delete(desired, "kind")
	return contains(fields, desired, "") && !selectsMore(want, live), nil
}

// selectsMore tells that somebody has added a label to the selector of a Service, which then leads nowhere.
func selectsMore(want *unstructured.Unstructured, live client.Object) bool {
	service, ok := live.(*corev1.Service)
	wanted, set, _ := unstructured.NestedStringMap(want.Object, "spec", "selector")
	return ok && set && len(service.Spec.Selector) > len(wanted)
}

// contains says whether live has everything that want has. field is the name of the field both values are in.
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

// containsList compares element by element. A longer live list is accepted only where elements have an identity, as
// server-side apply merges such lists and others may add to them.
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

// containsInSet accepts scalars in any order for the one set of scalars that children have.
func containsInSet(live []any, want any, field string) bool {
	return field == "finalizers" && slices.Contains(live, want)
}

func containsElement(live []any, want map[string]any, field string) bool {
	key := identity(want)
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

// identity is the field that tells the elements of a merged list apart; empty for lists that are written as a whole.
func identity(element map[string]any) string {
	for _, key := range []string{"uid", "name", "mountPath", "containerPort", "port", "type", "ip"} {
		if _, ok := element[key]; ok {
			return key
		}
	}
	return ""
}

// isQuantityField names the fields below which the server rewrites quantities ("1000m" becomes "1").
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

// sameNumber compares numbers whose Go types differ only by the decoder they came from.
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
