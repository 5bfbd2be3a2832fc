// SPDX-License-Identifier: Apache-2.0

package clusterconfig

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// nodeLocal lists the keys that are not allowed in the ClusterConfig object.
var nodeLocal = []string{
	"spec.api", "spec.storage", "spec.network.serviceCIDR", "spec.network.clusterDomain",
	"spec.network.primaryAddressFamily",
}

// Schema returns the OpenAPI schema of the ClusterConfig CRD. It is derived from Spec, so the API server rejects the
// same unknown keys as Parse.
func Schema() map[string]any {
	return map[string]any{
		"type": "object",
		"properties": map[string]any{
			"apiVersion": map[string]any{"type": "string"},
			"kind":       map[string]any{"type": "string"},
			"metadata":   map[string]any{"type": "object"},
			"spec":       schemaOf("spec", reflect.TypeFor[Spec]()),
		},
	}
}

func schemaOf(path string, t reflect.Type) map[string]any {
	switch {
	case t == reflect.TypeFor[json.RawMessage]():
		return map[string]any{"type": "object", "x-kubernetes-preserve-unknown-fields": true}
	case t.Kind() == reflect.Pointer:
		return schemaOf(path, t.Elem())
	case t.Kind() == reflect.Slice:
		return map[string]any{"type": "array", "items": schemaOf(path, t.Elem())}
	case t.Kind() == reflect.Map:
		return map[string]any{"type": "object", "additionalProperties": schemaOf(path, t.Elem())}
	case t.Kind() == reflect.Struct:
		return map[string]any{"type": "object", "properties": propertiesOf(path, t)}
	case t.Kind() == reflect.Bool:
		return map[string]any{"type": "boolean"}
	case t.Kind() == reflect.Int:
		return map[string]any{"type": "integer"}
	default:
		return map[string]any{"type": "string"}
	}
}

func propertiesOf(path string, t reflect.Type) map[string]any {
	properties := map[string]any{}
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if fieldPath := path + "." + name; name != "" && !slices.Contains(nodeLocal, fieldPath) {
			properties[name] = schemaOf(fieldPath, field.Type)
		}
	}
	return properties
}
