// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

const fixture = "testdata/repo"

// repository contains symlinks to the real providers.
const repository = "../testdata/repository"

func bootstrap() dist.Provider { return dist.Providers()[0] }

// eachProvider runs the test for the fixture and for every provider of this repository.
func eachProvider(t *testing.T, test func(t *testing.T, p dist.Provider, manifests dist.Manifests)) {
	t.Helper()
	t.Run("Fixture", func(t *testing.T) {
		t.Parallel()
		test(t, bootstrap(), render(t, fixture, bootstrap()))
	})
	for _, p := range dist.Providers() {
		t.Run(p.Directory, func(t *testing.T) {
			t.Parallel()
			test(t, p, render(t, repository, p))
		})
	}
}

// render renders a copy of the provider's config. Kustomize resolves symlinks, and Go's test cache ignores changes to
// files outside the module.
func render(t *testing.T, root string, p dist.Provider) dist.Manifests {
	t.Helper()
	copied, config := t.TempDir(), filepath.Join(p.Directory, "config")
	require.NoError(t, os.CopyFS(filepath.Join(copied, config), os.DirFS(filepath.Join(root, config))))
	manifests, err := dist.Render(copied, p)
	require.NoError(t, err)
	return manifests
}

func newChart(t *testing.T, p dist.Provider, manifests dist.Manifests) dist.Chart {
	t.Helper()
	chart, err := dist.NewChart(p, manifests)
	require.NoError(t, err)
	return chart
}

func TestRender_ReturnsVersionAndObjects(t *testing.T) {
	t.Parallel()
	manifests := render(t, fixture, bootstrap())
	assert.Equal(t, "v0.1.0", manifests.Version)
	assert.Contains(
		t,
		string(manifests.YAML),
		"${K0SMOTRON_DIAGNOSTICS_ADDRESS:=:8443}",
		"clusterctl variables must be preserved",
	)
	deployment := find(t, manifests.Objects, "Deployment")
	containers, _, err := unstructured.NestedSlice(deployment.Object, "spec", "template", "spec", "containers")
	require.NoError(t, err)
	assert.Equal(t, []any{
		"--diagnostics-address=:8443", "--insecure-diagnostics=false",
		"--own-image=ghcr.io/k0smotron/k0smotron-bootstrap:v0.1.0",
	}, containers[1].(map[string]any)["args"])
}

func TestRender_RejectsInvalidManifests(t *testing.T) {
	t.Parallel()
	tests := map[string]struct{ old, replacement, want string }{
		"Latest": {
			"k0smotron-bootstrap:v0.1.0",
			"k0smotron-bootstrap:latest",
			"want ghcr.io/k0smotron/k0smotron-bootstrap:vX.Y.Z",
		},
		"WrongRegistry": {"ghcr.io/k0smotron", "example.org", "want ghcr.io/k0smotron/k0smotron-bootstrap:vX.Y.Z"},
		"NoManager": {
			"name: manager\n        image",
			"name: controller\n        image",
			"no Deployment has a container named manager",
		},
		"NotYAML": {"kind: Deployment", "kind: [", "rendering"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			require.NoError(t, os.CopyFS(root, os.DirFS(fixture)))
			manager := filepath.Join(root, "bootstrap/config/default/manager.yaml")
			content, err := os.ReadFile(manager)
			require.NoError(t, err)
			require.Contains(t, string(content), test.old)
			changed := strings.ReplaceAll(string(content), test.old, test.replacement)
			require.NoError(t, os.WriteFile(manager, []byte(changed), 0o600))

			_, err = dist.Render(root, bootstrap())
			assert.ErrorContains(t, err, test.want)
		})
	}
}

func TestChart_MatchesKustomize(t *testing.T) {
	t.Parallel()
	eachProvider(t, func(t *testing.T, p dist.Provider, manifests dist.Manifests) {
		t.Helper()
		chart := newChart(t, p, manifests)
		assertSame(t, manifests.Objects, evaluate(t, chart, "default", nil))
	})
}

func TestChart_AppliesValuesToAllObjects(t *testing.T) {
	t.Parallel()
	eachProvider(t, func(t *testing.T, p dist.Provider, manifests dist.Manifests) {
		t.Helper()
		got := evaluate(t, newChart(t, p, manifests), "default", map[string]any{
			"namespace": "custom", "replicas": 3,
			"image":     map[string]any{"repository": "example.org/mine", "tag": "v9"},
			"resources": map[string]any{"requests": map[string]any{"cpu": "1"}},
		})
		deployment := find(t, got, "Deployment")
		replicas, _, _ := unstructured.NestedFieldNoCopy(deployment.Object, "spec", "replicas")
		assert.EqualValues(t, 3, replicas)
		for _, object := range got {
			text, err := yaml.Marshal(object.Object)
			require.NoError(t, err)
			assert.NotContains(t, string(text), "ghcr.io/k0smotron/", "%s keeps the old image", object.GetName())
			assert.NotContains(t, string(text), "namespace: "+p.Product, "%s keeps the old namespace", object.GetName())
			assert.NotContains(t, string(text), "."+p.Product+".svc", "%s keeps the old namespace", object.GetName())
			assert.NotContains(t, string(text), ": "+p.Product+"/", "%s keeps the old namespace", object.GetName())
			if object.GetKind() == "Deployment" {
				assert.Contains(t, string(text), "image: example.org/mine:v9")
				assert.Contains(t, string(text), "cpu: \"1\"")
			}
		}
		assert.Equal(t, "custom", find(t, got, "Namespace").GetName())
	})
}

func TestChart_OmitsReleaseNamespace(t *testing.T) {
	t.Parallel()
	chart := newChart(t, bootstrap(), render(t, fixture, bootstrap()))
	withNamespace := keys(evaluate(t, chart, "default", nil))
	assert.ElementsMatch(t, withNamespace, append(
		keys(evaluate(t, chart, "k0smotron-bootstrap", nil)), "v1 Namespace /k0smotron-bootstrap"))
}

func TestChart_CommittedFilesAreUpToDate(t *testing.T) {
	t.Parallel()
	for _, p := range dist.Providers() {
		t.Run(p.Directory, func(t *testing.T) {
			t.Parallel()
			want := newChart(t, p, render(t, repository, p)).Files
			assert.Empty(t, gocmp.Diff(want, readDir(t, p.ChartDir(repository))), "run `make chart`")
		})
	}
}

func TestChart_OutputIsReproducible(t *testing.T) {
	t.Parallel()
	chart := newChart(t, bootstrap(), render(t, fixture, bootstrap()))
	dir := filepath.Join(t.TempDir(), "chart")
	require.NoError(t, os.MkdirAll(dir, 0o750))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "stale.yaml"), nil, 0o600))
	require.NoError(t, chart.WriteDir(dir))
	assert.Empty(t, gocmp.Diff(chart.Files, readDir(t, dir)))

	first, second := filepath.Join(t.TempDir(), "a.tgz"), filepath.Join(t.TempDir(), "b.tgz")
	require.NoError(t, chart.WriteArchive(first))
	require.NoError(t, chart.WriteArchive(second))
	a, err := os.ReadFile(first)
	require.NoError(t, err)
	b, err := os.ReadFile(second)
	require.NoError(t, err)
	assert.Equal(t, a, b)
}

// evaluate renders a chart as Helm does, with the functions that our templates use.
// TestHelm_MatchesKustomize runs the same comparison with Helm itself.
func evaluate(t *testing.T, chart dist.Chart, namespace string, values map[string]any) []*unstructured.Unstructured {
	t.Helper()
	all := map[string]any{}
	require.NoError(t, yaml.Unmarshal(chart.Files["values.yaml"], &all))
	maps.Copy(all, values)
	var objects []*unstructured.Unstructured
	for name, content := range chart.Files {
		if !strings.HasPrefix(name, "templates/") {
			continue
		}
		parsed, err := template.New(name).Option("missingkey=error").Funcs(helmFunctions()).Parse(string(content))
		require.NoError(t, err)
		var text bytes.Buffer
		require.NoError(t, parsed.Execute(&text, map[string]any{
			"Values": all, "Release": map[string]any{"Namespace": namespace},
		}))
		parts, err := dist.Parse(text.Bytes())
		require.NoError(t, err, "%s", text.String())
		objects = append(objects, parts...)
	}
	return objects
}

func helmFunctions() template.FuncMap {
	return template.FuncMap{
		"quote": func(text string) string { return `"` + text + `"` },
		"toYaml": func(value any) (string, error) {
			text, err := yaml.Marshal(value)
			return strings.TrimSuffix(string(text), "\n"), err
		},
		"toJson": func(value any) (string, error) {
			text, err := json.Marshal(value)
			return string(text), err
		},
		"nindent": func(indent int, text string) string {
			return "\n" + strings.Repeat(" ", indent) + strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", indent))
		},
	}
}

// assertSame asserts that the objects are equal, except that the chart's CRDs must have dist.KeepAnnotation.
func assertSame(t *testing.T, kustomize, chart []*unstructured.Unstructured) {
	t.Helper()
	for _, object := range chart {
		if object.GetKind() != "CustomResourceDefinition" {
			continue
		}
		annotations := object.GetAnnotations()
		assert.Equal(t, "keep", annotations[dist.KeepAnnotation], object.GetName())
		delete(annotations, dist.KeepAnnotation)
		object.SetAnnotations(annotations)
	}
	require.Equal(t, keys(kustomize), keys(chart))
	byKey := map[string]*unstructured.Unstructured{}
	for _, object := range chart {
		byKey[key(object)] = object
	}
	for _, object := range kustomize {
		assert.Empty(t, gocmp.Diff(object.Object, byKey[key(object)].Object), key(object))
	}
}

func key(object *unstructured.Unstructured) string {
	return object.GetAPIVersion() + " " + object.GetKind() + " " + object.GetNamespace() + "/" + object.GetName()
}

func keys(objects []*unstructured.Unstructured) []string {
	list := make([]string, 0, len(objects))
	for _, object := range objects {
		list = append(list, key(object))
	}
	slices.SortFunc(list, cmp.Compare)
	return list
}

func find(t *testing.T, objects []*unstructured.Unstructured, kind string) *unstructured.Unstructured {
	t.Helper()
	for _, object := range objects {
		if object.GetKind() == kind {
			return object
		}
	}
	require.Fail(t, "no "+kind)
	return nil
}

func readDir(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		files[filepath.ToSlash(name)] = content
		return err
	}))
	return files
}
