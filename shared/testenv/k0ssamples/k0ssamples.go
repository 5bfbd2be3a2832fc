// SPDX-License-Identifier: Apache-2.0

// Package k0ssamples contains valid and invalid values for every section of a k0s configuration. Unit tests check them
// against package k0sconfig, and the k0s contract checks them against k0s.
package k0ssamples

import (
	_ "embed"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

//go:embed samples.yaml
var samples []byte

// Section contains values for one key of spec.
type Section struct {
	// NodeLocal and ClusterWide specify which parts of the configuration must contain the valid values.
	NodeLocal   bool `json:"nodeLocal"`
	ClusterWide bool `json:"clusterWide"`
	// Valid contains different values that k0s accepts.
	Valid []any `json:"valid"`
	// Invalid contains values that k0s config validate rejects.
	Invalid []any `json:"invalid"`
	// Unusable contains values that k0s config validate accepts, but that k0s ignores, that the ClusterConfig CRD
	// rejects, or that make a component exit.
	Unusable []any `json:"unusable"`
}

// Sections returns the samples by section name.
func Sections(t testing.TB) map[string]Section {
	t.Helper()
	var sections map[string]Section
	require.NoError(t, yaml.UnmarshalStrict(samples, &sections))
	return sections
}

// Document returns a configuration that sets one section, as YAML.
func Document(t testing.TB, section string, value any) []byte {
	t.Helper()
	document, err := yaml.Marshal(map[string]any{"spec": map[string]any{section: value}})
	require.NoError(t, err)
	return document
}
