// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

// Manifest describes the expected admission result for a manifest written for upstream k0smotron.
type Manifest struct {
	// Rejection contains substrings of the expected error. It is nil if the manifest must be accepted unchanged.
	Rejection []string
	// Fix makes the changes that the error recommends.
	Fix func(spec map[string]any)
	// Warnings contains a substring of each warning that is expected when the manifest is accepted.
	Warnings []string
}

// Upstream creates each manifest in testdata/upstream, keyed by file name. A manifest must be either accepted, or
// rejected with one error that lists all required changes.
func (e *Environment) Upstream(t *testing.T, manifests map[string]Manifest) {
	t.Helper()
	RequireAPIServer(t)
	files, err := filepath.Glob("testdata/upstream/*.yaml")
	require.NoError(t, err)
	assert.Len(t, files, len(manifests))
	for name, manifest := range manifests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(filepath.Join("testdata", "upstream", name+".yaml"))
			require.NoError(t, err)
			object := &unstructured.Unstructured{}
			require.NoError(t, yaml.Unmarshal(text, &object.Object))
			object.SetNamespace(e.Namespace(t))
			strict := client.FieldValidation(metav1.FieldValidationStrict) // This is kubectl's default.
			var warnings strings.Builder
			config := rest.CopyConfig(e.Config)
			config.WarningHandlerWithContext = nil
			config.WarningHandler = rest.NewWarningWriter(&warnings, rest.WarningWriterOptions{})
			c, err := client.New(config, client.Options{Mapper: e.Client.RESTMapper()})
			require.NoError(t, err)
			apply := func() error { return c.Create(t.Context(), object.DeepCopy(), strict) }
			if manifest.Rejection != nil {
				AssertRejected(t, apply(), manifest.Rejection...)
				spec, _, err := unstructured.NestedMap(object.Object, "spec")
				require.NoError(t, err)
				manifest.Fix(spec)
				object.Object["spec"] = spec
			}
			warnings.Reset()
			require.NoError(t, apply())
			for _, want := range manifest.Warnings {
				assert.Contains(t, warnings.String(), want)
			}
		})
	}
}
