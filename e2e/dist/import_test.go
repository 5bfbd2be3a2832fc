// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package dist_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/dist/release"
)

const consumerSource = `package main

import (
	"fmt"

	api %q
	"k8s.io/apimachinery/pkg/runtime"
)

func main() {
	scheme := runtime.NewScheme()
	if err := api.AddToScheme(scheme); err != nil {
		panic(err)
	}
	for kind := range scheme.AllKnownTypes() {
		fmt.Println(kind.Kind)
	}
}
`

// TestRelease_APIsAreImportable imports each API package into an unrelated module that has no replace directives.
func TestRelease_APIsAreImportable(t *testing.T) {
	// The host's module cache serves the dependencies. The consumers have their own cache, so that our unreleased
	// versions never end up in the host's.
	dependencies := filepath.Join(strings.TrimSpace(shell{}.run(t, "go", "env", "GOMODCACHE")), "cache", "download")
	moduleCache := t.TempDir()
	for _, p := range dist.Providers() {
		t.Run(p.Directory, func(t *testing.T) {
			manifests := render(t, repository, p)
			provider := module.Version{Path: release.ModulePrefix + p.Directory, Version: manifests.Version}
			files, proxy := fstest.MapFS{}, t.TempDir()
			addModule(t, files, provider)
			require.NoError(t, os.CopyFS(proxy, files))

			consumer := shell{dir: t.TempDir(), env: append(os.Environ(),
				"GOWORK=off", "GOSUMDB=off", "GONOPROXY=none", "GOFLAGS=-trimpath -modcacherw",
				"GOMODCACHE="+moduleCache, "GOPROXY=file://"+proxy+",file://"+dependencies)}
			api := provider.Path + "/api/v1beta2"
			source := fmt.Appendf(nil, consumerSource, api)
			require.NoError(t, os.WriteFile(filepath.Join(consumer.dir, "main.go"), source, 0o600))
			consumer.run(t, "go", "mod", "init", "example.org/consumer")
			consumer.run(t, "go", "get", api+"@"+provider.Version)

			crd := find(t, manifests.Objects, "CustomResourceDefinition")
			kind, _, err := unstructured.NestedString(crd.Object, "spec", "names", "kind")
			require.NoError(t, err)
			assert.Contains(t, strings.Fields(consumer.run(t, "go", "run", ".")), kind)
		})
	}
}

// addModule adds a module of this checkout, and the siblings that it requires, to a file-based Go proxy.
// release.Check verifies that the siblings' tags contain the same code as the checkout.
func addModule(t *testing.T, proxy fstest.MapFS, mod module.Version) {
	t.Helper()
	dir := filepath.Join("../..", strings.TrimPrefix(mod.Path, release.ModulePrefix))
	shell{dir: dir, env: append(os.Environ(), "GOWORK=off")}.run(t, "go", "mod", "download")
	goMod, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	require.NoError(t, err)
	var archive bytes.Buffer
	require.NoError(t, zip.CreateFromDir(&archive, mod, dir))
	base := mod.Path + "/@v/" + mod.Version
	proxy[base+".info"] = &fstest.MapFile{Data: fmt.Appendf(nil, `{"Version":%q}`, mod.Version)}
	proxy[base+".mod"] = &fstest.MapFile{Data: goMod}
	proxy[base+".zip"] = &fstest.MapFile{Data: archive.Bytes()}

	parsed, err := modfile.Parse("go.mod", goMod, nil)
	require.NoError(t, err)
	for _, required := range parsed.Require {
		if strings.HasPrefix(required.Mod.Path, release.ModulePrefix) {
			addModule(t, proxy, required.Mod)
		}
	}
}
