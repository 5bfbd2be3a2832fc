// SPDX-License-Identifier: Apache-2.0

package fuzzing

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// AssertQuantitiesLimited verifies that package limits rejects a huge value for every resource quantity in a scheme. All
// kinds matter, because a decoder selects the type by the kind in the untrusted document.
func AssertQuantitiesLimited(t *testing.T, scheme *runtime.Scheme) {
	t.Helper()
	checked := 0
	var accepted []string
	for kind, goType := range scheme.AllKnownTypes() {
		for _, document := range hugeQuantities(goType, nil) {
			if checked++; limits.CheckJSON([]byte(document), 1<<20) == nil {
				accepted = append(accepted, kind.Kind+" "+document)
			}
		}
	}
	assert.Positive(t, checked)
	assert.Empty(t, accepted, "add the keys to quantityKey in shared/limits")
}

// hugeQuantities returns one JSON document for each quantity in a type.
func hugeQuantities(goType reflect.Type, parents []reflect.Type) []string {
	var documents []string
	add := func(prefix string, child reflect.Type, suffix string) {
		for _, document := range hugeQuantities(child, append(parents, goType)) {
			documents = append(documents, prefix+document+suffix)
		}
	}
	switch kind := goType.Kind(); {
	case goType == reflect.TypeFor[resource.Quantity]():
		return []string{`"1e-999999999"`}
	case slices.Contains(parents, goType):
	case kind == reflect.Pointer:
		add("", goType.Elem(), "")
	case kind == reflect.Slice:
		add("[", goType.Elem(), "]")
	case kind == reflect.Map:
		add(`{"a":`, goType.Elem(), "}")
	case kind == reflect.Struct:
		for field := range goType.Fields() {
			// An inline field gets the key "", which does not affect the result.
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			add(`{"`+name+`":`, field.Type, "}")
		}
	}
	return documents
}
