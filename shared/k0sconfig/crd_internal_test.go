// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

type crdSchema struct {
	Properties map[string]crdSchema `json:"properties"`
	Items      *crdSchema           `json:"items"`
}

// The CRD is read from the k0s binary, which embeds it as plain text.
func TestSpecRule_HasKeysOfK0sCRD(t *testing.T) {
	t.Parallel()
	if os.Getenv("K0S_BINARY") == "" {
		t.Skip("set K0S_BINARY to a k0s binary of the newest supported minor version")
	}
	binary, err := os.ReadFile(os.Getenv("K0S_BINARY"))
	require.NoError(t, err)
	_, text, _ := bytes.Cut(binary, []byte("  name: clusterconfigs.k0s.k0sproject.io\n"))
	_, text, _ = bytes.Cut(text, []byte("openAPIV3Schema:\n"))
	text, _, found := bytes.Cut(text, []byte("\n    served: true"))
	require.True(t, found, "the binary does not contain the ClusterConfig CRD")
	var schema crdSchema
	require.NoError(t, yaml.Unmarshal(text, &schema))
	require.NotEmpty(t, schema.Properties["spec"].Properties)
	compareKeys(t, "spec", schema.Properties["spec"], func(value any) any { return value })
}

// compareKeys obtains the known keys of a field from the error for an unknown key. wrap returns a spec that sets the field.
func compareKeys(t *testing.T, field string, schema crdSchema, wrap func(any) any) {
	t.Helper()
	if schema.Items != nil {
		compareKeys(t, field+"[]", *schema.Items, func(value any) any { return wrap([]any{value}) })
	}
	if len(schema.Properties) == 0 {
		return
	}
	var known []string
	for _, problem := range specRule()(at("spec"), wrap(map[string]any{"typo": true})) {
		if _, keys, _ := strings.Cut(problem.Fix, "one of: "); problem.Message == unknownKey {
			known = strings.Split(keys, ", ")
		}
	}
	assert.Equal(t, slices.Sorted(maps.Keys(schema.Properties)), known, field)
	for key, child := range schema.Properties {
		compareKeys(t, field+"."+key, child, func(value any) any { return wrap(map[string]any{key: value}) })
	}
}
