// SPDX-License-Identifier: Apache-2.0

// Package previews compares the preview of a change with what a controller then does.
package previews

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/preview"
)

// Sequence is a series of changes to one control plane.
type Sequence struct {
	// Start contains the initial settings.
	Start json.RawMessage `json:"start"`
	Steps []Step          `json:"steps"`
}

// Step contains changes that have the same preview.
type Step struct {
	// Preview contains the expected lines. It is empty if admission rejects the changes.
	Preview []string `json:"preview"`
	// Patches are merge patches for the spec. They are applied one after another.
	Patches []map[string]any `json:"patches"`
}

// Load reads named sequences from a YAML file, and asserts that they patch every field of spec. It descends into
// embedded types, the types of the same package, and the types in nested.
func Load(t *testing.T, file string, spec reflect.Type, nested ...reflect.Type) map[string]Sequence {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	var sequences map[string]Sequence
	require.NoError(t, yaml.UnmarshalStrict(content, &sequences))
	var patches []any
	for _, sequence := range sequences {
		for _, step := range sequence.Steps {
			for _, patch := range step.Patches {
				patches = append(patches, patch)
			}
		}
	}
	descend := func(of reflect.Type) bool { return of.PkgPath() == spec.PkgPath() || slices.Contains(nested, of) }
	assert.Empty(t, unpatched("spec", spec, patches, descend), "every field needs a patch in %s", file)
	return sequences
}

// unpatched returns the fields of a struct that none of the patches contains.
func unpatched(prefix string, of reflect.Type, patches []any, descend func(reflect.Type) bool) []string {
	var missing []string
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		element, values := field.Type, valuesOf(patches, name)
		for element.Kind() == reflect.Pointer || element.Kind() == reflect.Slice {
			element = element.Elem()
		}
		switch {
		case name == "":
			missing = append(missing, unpatched(prefix, element, patches, descend)...)
		case len(values) == 0:
			missing = append(missing, prefix+"."+name)
		case element.Kind() == reflect.Struct && descend(element):
			missing = append(missing, unpatched(prefix+"."+name, element, values, descend)...)
		}
	}
	return missing
}

func valuesOf(parents []any, key string) []any {
	var values []any
	for _, parent := range parents {
		switch parent := parent.(type) {
		case []any:
			values = append(values, valuesOf(parent, key)...)
		case map[string]any:
			if value, found := parent[key]; found {
				values = append(values, value)
			}
		}
	}
	return values
}

// Subject is a running control plane.
type Subject[T client.Object] struct {
	Client client.Client
	// Current returns a copy of the stored control plane.
	Current func() T
	// Admit runs the webhooks.
	Admit   func(before, after T) error
	Preview preview.Func[T]
	// Now returns the time that replaces $NOW in a patch.
	Now func() time.Time
	// Converge runs the controller until nothing changes. It returns the effects that it has observed on the child
	// objects, in the words of the preview, and the messages of all conditions.
	Converge func() (effects []string, conditions string)
}

// Run previews and then applies each change.
func (s Subject[T]) Run(t *testing.T, steps []Step) {
	t.Helper()
	for _, step := range steps {
		for _, patch := range step.Patches {
			text, err := json.Marshal(map[string]any{"spec": patch})
			require.NoError(t, err)
			s.check(t, string(text), step.Preview)
		}
	}
}

func (s Subject[T]) check(t *testing.T, patch string, want []string) {
	t.Helper()
	if strings.Contains(patch, "$NOW") {
		patch = strings.ReplaceAll(patch, "$NOW", s.Now().UTC().Format(time.RFC3339))
	}
	before, after := s.Current(), s.Current()
	err := s.Client.Patch(t.Context(), after, client.RawPatch(types.MergePatchType, []byte(patch)), client.DryRunAll)
	if err == nil {
		assert.Greater(t, after.GetGeneration(), before.GetGeneration(), "%s changes nothing", patch)
		err = s.Admit(before, after)
	}
	if err != nil || len(want) == 0 {
		assert.Equal(t, len(want) == 0, err != nil, "admission of %s: %v", patch, err)
		return
	}
	lines, err := s.Preview(t.Context(), before, after)
	require.NoError(t, err, patch)
	assert.Equal(t, want, lines, "preview of %s", patch)

	require.NoError(t, s.Client.Update(t.Context(), after), patch)
	observed, conditions := s.Converge()
	var predicted []string
	for _, line := range lines {
		if _, cause, explains := strings.Cut(line, ": "); explains {
			cause, _, _ = strings.Cut(cause, "; ") // The advice can differ.
			assert.Contains(t, conditions, cause, "conditions after %s", patch)
		} else if !noAction.MatchString(line) {
			action, _, _ := strings.Cut(line, " (")
			predicted = append(predicted, action)
		}
	}
	assert.Equal(t, predicted, observed, "effects of %s", patch)
}

// noAction matches the lines that predict that nothing is restarted, replaced or scaled now.
var noAction = regexp.MustCompile(`^(applied without a restart|a rollout is scheduled|takes effect)`)
