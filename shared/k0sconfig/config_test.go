// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// input is the content of in.yaml.
type input struct {
	Inputs k0sconfig.Inputs `json:"inputs"`
	User   map[string]any   `json:"user,omitempty"`
}

func readInput(t testing.TB, dir string) input {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "in.yaml"))
	require.NoError(t, err)
	var in input
	require.NoError(t, yaml.UnmarshalStrict(text, &in))
	return in
}

func goldenCases(t testing.TB) []string {
	t.Helper()
	dirs, err := filepath.Glob("testdata/*/in.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for i := range dirs {
		dirs[i] = filepath.Dir(dirs[i])
	}
	return dirs
}

func checkGolden(t *testing.T, file string, got []byte) {
	t.Helper()
	got = append([]byte("# SPDX-License-Identifier: Apache-2.0\n"), got...)
	if *update {
		require.NoError(t, os.WriteFile(file, got, 0o600))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err, "run go test with -update")
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", file, diff)
	}
}

func TestEffective_Golden(t *testing.T) {
	t.Parallel()
	for _, dir := range goldenCases(t) {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			in := readInput(t, dir)
			config, err := k0sconfig.Effective(in.User, in.Inputs)
			require.NoError(t, err)
			node, err := config.NodeLocalYAML()
			require.NoError(t, err)
			checkGolden(t, filepath.Join(dir, "want-node.yaml"), node)
			cluster, err := config.ClusterWideYAML()
			require.NoError(t, err)
			checkGolden(t, filepath.Join(dir, "want-cluster.yaml"), cluster)
		})
	}
}

// The document may belong to a cached object.
func TestEffective_DoesNotModifyInput(t *testing.T) {
	t.Parallel()
	for _, dir := range goldenCases(t) {
		in, untouched := readInput(t, dir), readInput(t, dir)
		_, err := k0sconfig.Effective(in.User, in.Inputs)
		require.NoError(t, err)
		assert.Empty(t, cmp.Diff(untouched, in, cmp.AllowUnexported(k0sversion.Version{})), dir)
	}
}

func TestEffective_PartsShareNoMemory(t *testing.T) {
	t.Parallel()
	for _, dir := range goldenCases(t) {
		in := readInput(t, dir)
		config, err := k0sconfig.Effective(in.User, in.Inputs)
		require.NoError(t, err)
		before, err := config.ClusterWideYAML()
		require.NoError(t, err)
		mutateAll(config.NodeLocal)
		after, err := config.ClusterWideYAML()
		require.NoError(t, err)
		assert.Equal(t, string(before), string(after), dir)
	}
}

// mutateAll adds a key to every object in a document.
func mutateAll(value any) {
	switch value := value.(type) {
	case map[string]any:
		for _, child := range value {
			mutateAll(child)
		}
		value["mutated"] = true
	case []any:
		for _, child := range value {
			mutateAll(child)
		}
	}
}

func TestEffective_IsIdempotent(t *testing.T) {
	t.Parallel()
	for _, dir := range goldenCases(t) {
		in := readInput(t, dir)
		once, err := k0sconfig.Effective(in.User, in.Inputs)
		require.NoError(t, err)
		twice, err := k0sconfig.Effective(rejoined(once), in.Inputs)
		require.NoError(t, err, dir)
		assert.Empty(t, cmp.Diff(once, twice), dir)
	}
}

// rejoined merges the node-local and cluster-wide parts into one document.
func rejoined(config k0sconfig.Config) map[string]any {
	return overlay(overlay(map[string]any{}, config.ClusterWide), config.NodeLocal)
}

func overlay(base, top map[string]any) map[string]any {
	merged := maps.Clone(base)
	for key, value := range top {
		lower, isObject := merged[key].(map[string]any)
		upper, overObject := value.(map[string]any)
		if isObject && overObject {
			value = overlay(lower, upper)
		}
		merged[key] = value
	}
	return merged
}

func TestEffective_KeepsAllUserKeys(t *testing.T) {
	t.Parallel()
	for _, dir := range goldenCases(t) {
		in := readInput(t, dir)
		config, err := k0sconfig.Effective(in.User, in.Inputs)
		require.NoError(t, err)
		for key, value := range objectAt(in.User, "spec") {
			if _, isObject := value.(map[string]any); !isObject {
				assert.Contains(t, objectAt(rejoined(config), "spec"), key, dir)
				continue
			}
			for inner := range objectAt(in.User, "spec", key) {
				assert.Contains(t, objectAt(rejoined(config), "spec", key), inner, dir)
			}
		}
	}
}

func objectAt(document map[string]any, keys ...string) map[string]any {
	for _, key := range keys {
		document, _ = document[key].(map[string]any)
	}
	return document
}

func TestEffective_RequiresVersion(t *testing.T) {
	t.Parallel()
	_, err := k0sconfig.Effective(nil, k0sconfig.Inputs{})
	require.ErrorContains(t, err, "version is not known")
}

func TestEffective_RejectsNonJSONValues(t *testing.T) {
	t.Parallel()
	_, err := k0sconfig.Effective(map[string]any{"spec": make(chan int)}, k0sconfig.Inputs{Version: version(t, "v1.36.3")})
	require.ErrorContains(t, err, "computing k0s configuration")
}

func TestParse(t *testing.T) {
	t.Parallel()
	parsed, err := k0sconfig.Parse([]byte("spec: {api: {port: 6443}}\n"))
	require.NoError(t, err)
	assert.Equal(t, map[string]any{"port": int64(6443)}, objectAt(parsed, "spec", "api"))
	parsed, err = k0sconfig.Parse([]byte(`{"spec":{"api":{"port":6443}}}`))
	require.NoError(t, err)
	assert.NotEmpty(t, objectAt(parsed, "spec", "api"))
	parsed, err = k0sconfig.Parse(nil)
	require.NoError(t, err)
	assert.Empty(t, parsed)
	for _, bad := range []string{"- a list", "spec: {}\nspec: {}", "{"} {
		_, err = k0sconfig.Parse([]byte(bad))
		require.ErrorContains(t, err, "reading k0s configuration", bad)
	}
}

func version(t testing.TB, text string) k0sversion.Version {
	t.Helper()
	parsed, err := k0sversion.Parse(text)
	require.NoError(t, err)
	return parsed
}

// FuzzEffective checks that Effective is idempotent, does not panic or modify its input, and reports a path and a fix
// for every problem.
func FuzzEffective(f *testing.F) {
	for _, dir := range goldenCases(f) {
		in := readInput(f, dir)
		user, err := json.Marshal(in.User)
		require.NoError(f, err)
		inputs, err := json.Marshal(in.Inputs)
		require.NoError(f, err)
		f.Add(user, inputs)
	}
	for _, test := range problemCases() {
		user, err := json.Marshal(document(f, test.user))
		require.NoError(f, err)
		f.Add(user, []byte(`{"version":"v1.35.7","api":{"externalHost":"h","externalPort":1}}`))
	}
	f.Fuzz(func(t *testing.T, userJSON, inputsJSON []byte) {
		var user, untouched map[string]any
		var inputs k0sconfig.Inputs
		if json.Unmarshal(userJSON, &user) != nil || json.Unmarshal(inputsJSON, &inputs) != nil {
			return
		}
		require.NoError(t, json.Unmarshal(userJSON, &untouched))
		once, err := k0sconfig.Effective(user, inputs)
		require.Empty(t, cmp.Diff(untouched, user))
		if err != nil {
			requireUsefulProblems(t, err)
			return
		}
		twice, err := k0sconfig.Effective(rejoined(once), inputs)
		require.NoError(t, err)
		require.Empty(t, cmp.Diff(once, twice))
		requireReadable(t, once)
	})
}

// requireReadable asserts that k0s.yaml parses to the original configuration. Some JSON strings cannot be encoded as
// YAML, in which case an error is expected.
func requireReadable(t *testing.T, config k0sconfig.Config) {
	t.Helper()
	written, err := config.NodeLocalYAML()
	if err != nil {
		require.ErrorContains(t, err, "writing k0s configuration")
		return
	}
	read, err := k0sconfig.Parse(written)
	require.NoError(t, err)
	want, err := json.Marshal(config.NodeLocal)
	require.NoError(t, err)
	got, err := json.Marshal(read)
	require.NoError(t, err)
	require.JSONEq(t, string(want), string(got))
}
