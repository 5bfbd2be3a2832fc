// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Parse decodes a YAML or JSON ClusterConfig into plain JSON types, with integers as int64. Empty input is an empty
// document. Duplicate keys are rejected.
func Parse(document []byte) (map[string]any, error) {
	if len(document) == 0 {
		return map[string]any{}, nil
	}
	if err := limits.CheckYAML(document); err != nil {
		return nil, fmt.Errorf("reading k0s configuration: %w", err)
	}
	text, err := yaml.YAMLToJSONStrict(document)
	if err != nil {
		return nil, fmt.Errorf("reading k0s configuration: %w", err)
	}
	var parsed map[string]any
	if err := json.Unmarshal(text, &parsed); err != nil {
		return nil, fmt.Errorf("reading k0s configuration: %w", err)
	}
	return parsed, nil
}

// copyOf returns a deep copy in plain JSON types, with integers as int64. It omits null values, which k0s treats as
// unset, and fails on values that JSON cannot encode.
func copyOf(document map[string]any) (map[string]any, error) {
	written, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	var plain map[string]any
	if err := json.Unmarshal(written, &plain); err != nil {
		return nil, err
	}
	dropNulls(plain)
	return plain, nil
}

// dropNulls does not descend into lists, whose elements are passed to k0s unchanged.
func dropNulls(object map[string]any) {
	for key, value := range object {
		switch value := value.(type) {
		case nil:
			delete(object, key)
		case map[string]any:
			dropNulls(value)
		}
	}
}

// path is the sequence of keys that leads to a field. Keys may contain dots.
type path []string

// at parses a dotted path. Use [path.child] to append a key that may contain dots.
func at(dotted string) path { return strings.Split(dotted, ".") }

func (p path) child(key string) path { return append(slices.Clone(p), key) }

func (p path) parent() path { return p[:len(p)-1] }

func (p path) last() string { return p[len(p)-1] }

// String returns the dotted path, with "" for an empty key.
func (p path) String() string {
	keys := slices.Clone(p)
	for i, key := range keys {
		if key == "" {
			keys[i] = `""`
		}
	}
	return strings.Join(keys, ".")
}

// lookup returns the value at a path and whether it is set.
func lookup(document map[string]any, field path) (any, bool) {
	var value any = document
	for _, key := range field {
		object, isObject := value.(map[string]any)
		if !isObject {
			return nil, false
		}
		value = object[key]
	}
	return value, value != nil
}

// lookupAs returns the value at a path, or the zero value if it is unset or not a T.
func lookupAs[T any](document map[string]any, field path) T {
	value, _ := lookup(document, field)
	typed, _ := value.(T)
	return typed
}

// put sets the value at a path and creates missing parent objects.
func put(document map[string]any, field path, value any) {
	object := document
	for _, key := range field.parent() {
		next, isObject := object[key].(map[string]any)
		if !isObject {
			next = map[string]any{}
			object[key] = next
		}
		object = next
	}
	object[field.last()] = value
}

// drop removes the value at a path and any parent objects that become empty.
func drop(document map[string]any, field path) {
	if len(field) == 0 {
		return
	}
	object := lookupAs[map[string]any](document, field.parent())
	delete(object, field.last())
	if len(object) == 0 {
		drop(document, field.parent())
	}
}
