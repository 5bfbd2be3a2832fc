// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// AnnotationPrefix is the prefix of the annotation that contains the hash of the last applied object. The field owner
// follows the prefix, so that each owner of an object has a separate hash.
const AnnotationPrefix = "applied.k0smotron.io/"

// Annotation returns the key of a field owner's hash annotation.
func Annotation(fieldOwner string) string { return AnnotationPrefix + fieldOwner }

// intent returns the apply configuration: the fields that the builder set, the owner reference and the hash annotation.
func (a *Applier) intent(owner, object client.Object) (*unstructured.Unstructured, error) {
	gvk, err := apiutil.GVKForObject(object, a.client.Scheme())
	if err != nil {
		return nil, fmt.Errorf("applying %T: %w", object, err)
	}
	desired, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return nil, fmt.Errorf("copying %s %s: the copy is not a client.Object", gvk.Kind, object.GetName())
	}
	if err := a.setController(owner, desired); err != nil {
		return nil, err
	}
	foldStringData(desired)
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(desired)
	if err != nil {
		return nil, fmt.Errorf("converting %s %s: %w", gvk.Kind, object.GetName(), err)
	}
	want := &unstructured.Unstructured{Object: fields}
	want.SetGroupVersionKind(gvk)
	strip(want, a.fieldOwner)
	hash, err := hashOf(want)
	if err != nil {
		return nil, err
	}
	annotations := maps.Clone(want.GetAnnotations())
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[Annotation(a.fieldOwner)] = hash
	want.SetAnnotations(annotations)
	return want, nil
}

// foldStringData moves a Secret's stringData into data, as the API server does, so that it can be compared.
func foldStringData(object client.Object) {
	secret, ok := object.(*corev1.Secret)
	if !ok || len(secret.StringData) == 0 {
		return
	}
	if secret.Data == nil {
		secret.Data = make(map[string][]byte, len(secret.StringData))
	}
	for key, value := range secret.StringData {
		secret.Data[key] = []byte(value)
	}
	secret.StringData = nil
}

// strip removes fields that a builder must not own: the status, server-managed metadata and empty values.
func strip(want *unstructured.Unstructured, fieldOwner string) {
	delete(want.Object, "status")
	for _, field := range []string{
		"resourceVersion", "uid", "generation", "creationTimestamp", "deletionTimestamp",
		"deletionGracePeriodSeconds", "managedFields", "selfLink",
	} {
		unstructured.RemoveNestedField(want.Object, "metadata", field)
	}
	unstructured.RemoveNestedField(want.Object, "metadata", "annotations", Annotation(fieldOwner))
	dropEmpty(want.Object)
}

// dropEmpty removes nulls, and the empty structs that encoding/json writes for unset fields. It keeps empty objects
// that have a meaning, such as emptyDir and podSelector.
func dropEmpty(value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, field := range v {
			dropEmpty(field)
			if field == nil || (isEmptyObject(field) && isOmittedWhenEmpty(key)) {
				delete(v, key)
			}
		}
	case []any:
		for _, element := range v {
			dropEmpty(element)
		}
	}
}

func isOmittedWhenEmpty(key string) bool {
	switch key {
	case "status", "resources", "strategy", "updateStrategy", "metadata":
		return true
	}
	return false
}

func isEmptyObject(value any) bool {
	object, ok := value.(map[string]any)
	return ok && len(object) == 0
}

// hashOf returns the SHA-256 of the object's JSON. The result is stable because encoding/json sorts map keys.
func hashOf(want *unstructured.Unstructured) (string, error) {
	encoded, err := json.Marshal(want.Object)
	if err != nil {
		return "", fmt.Errorf("hashing %s: %w", describe(want), err)
	}
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:]), nil
}
