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

// Manifest is one that people bring from the existing k0smotron.
type Manifest struct {
	// Refusal are words of the refusal; none: the manifest is accepted as it is.
	Rejection []string
	// Fix does what the refusal says.
	Fix func(spec map[string]any)
	// Warnings contains a substring of each warning that is expected when the manifest is accepted.
	Warnings []string
}

// Upstream tries the manifests in testdata/upstream, by the names of their files: each is accepted, or refused once
// with everything that has to change.
func (e *Environment) Upstream(t *testing.T, manifests map[string]Manifest) {
	t.Helper()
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
			strict := client.FieldValidation(metav1.FieldValidationStrict) // As kubectl does.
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
