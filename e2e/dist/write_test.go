// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"debug/elf"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

func TestWriteRepository(t *testing.T) {
	t.Parallel()
	manifests := render(t, fixture, bootstrap())
	layout := dist.Layout{Out: t.TempDir()}
	require.NoError(t, dist.WriteRepository(fixture, layout, bootstrap(), manifests))
	require.NoError(t, dist.WriteClusterctl(layout, dist.Providers()))

	metadata, err := os.ReadFile(filepath.Join(fixture, "bootstrap/metadata.yaml"))
	require.NoError(t, err)
	files := readDir(t, layout.Out)
	assert.Equal(t, manifests.YAML, files["bootstrap-k0smotron/v0.1.0/bootstrap-components.yaml"])
	assert.Equal(t, metadata, files["bootstrap-k0smotron/v0.1.0/metadata.yaml"])
	assert.Contains(t, files, "bootstrap-k0smotron/v0.1.0/clusterclass-example.yaml")
	assert.Len(t, files, 4)
}

func TestWriteRepository_RequiresMetadata(t *testing.T) {
	t.Parallel()
	err := dist.WriteRepository(
		t.TempDir(),
		dist.Layout{Out: t.TempDir()},
		bootstrap(),
		render(t, fixture, bootstrap()),
	)
	assert.ErrorContains(t, err, "metadata.yaml")
}

func TestWriteClusterctl(t *testing.T) {
	t.Parallel()
	layout := dist.Layout{Out: t.TempDir()}
	require.NoError(t, dist.WriteClusterctl(layout, dist.Providers()))
	text, err := os.ReadFile(layout.Clusterctl())
	require.NoError(t, err)
	var got struct {
		Providers []struct{ Name, Type, URL string }
	}
	require.NoError(t, yaml.UnmarshalStrict(text, &got))
	require.Len(t, got.Providers, 3)
	assert.Equal(t, "k0smotron", got.Providers[0].Name)
	assert.Equal(t, "BootstrapProvider", got.Providers[0].Type)
	assert.Equal(t, "file://"+layout.Out+"/bootstrap-k0smotron/latest/bootstrap-components.yaml", got.Providers[0].URL)
	assert.Equal(t, "ControlPlaneProvider", got.Providers[1].Type)
	assert.Equal(
		t,
		"file://"+layout.Out+"/control-plane-k0smotron/latest/control-plane-components.yaml",
		got.Providers[1].URL,
	)
	assert.Equal(t, "k0smotron-machines", got.Providers[2].Name)
	assert.Equal(
		t,
		"file://"+layout.Out+"/control-plane-k0smotron-machines/latest/control-plane-components.yaml",
		got.Providers[2].URL,
	)
}

func TestBuildImage_IgnoresHostPlatformSettings(t *testing.T) {
	goCache, err := command.Output(t.Context(), "go", "env", "GOCACHE")
	require.NoError(t, err)
	t.Setenv("GOCACHE", strings.TrimSpace(goCache))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("GOOS", "windows")
	t.Setenv("GOARCH", "386")
	root := t.TempDir()
	program := &fstest.MapFile{Data: []byte("package main\n\nfunc main() {}\n")}
	require.NoError(t, os.CopyFS(root, fstest.MapFS{
		"bootstrap/go.mod":              {Data: []byte("module example.org/m\n\ngo 1.26.0\n")},
		"bootstrap/main.go":             program,
		"bootstrap/cmd/sidecar/main.go": program,
	}))

	img, err := dist.BuildImage(t.Context(), root, bootstrap(), "v0.1.0", runtime.GOARCH)
	require.NoError(t, err)
	assert.Equal(t, []string{"/manager"}, img.Entrypoint)
	assert.Equal(t, "65532:65532", img.User)
	require.Len(t, img.Files, 2)
	for _, file := range img.Files {
		assertStatic(t, file.Source, runtime.GOARCH)
	}

	broken := []byte("package main\n\nfunc main() { x }\n")
	require.NoError(t, os.WriteFile(filepath.Join(root, "bootstrap", "main.go"), broken, 0o600))
	_, err = dist.BuildImage(t.Context(), root, bootstrap(), "v0.1.0", runtime.GOARCH)
	assert.ErrorContains(t, err, "undefined: x")
}

// placeholderRelease returns a layout with an empty file for every asset of the bootstrap provider.
func placeholderRelease(t *testing.T) dist.Layout {
	t.Helper()
	layout := dist.Layout{Out: t.TempDir()}
	require.NoError(t, dist.WriteRepository(fixture, layout, bootstrap(), dist.Manifests{Version: "v0.1.0"}))
	assets, err := layout.Assets(bootstrap(), "v0.1.0")
	require.NoError(t, err)
	for _, asset := range assets {
		require.NoError(t, os.MkdirAll(filepath.Dir(asset), 0o750))
		require.NoError(t, os.WriteFile(asset, nil, 0o600))
	}
	return layout
}

func TestVerifyChecksums_RejectsIncompleteOrModifiedOutput(t *testing.T) {
	t.Parallel()
	layout, p := placeholderRelease(t), bootstrap()
	assert.ErrorContains(t, dist.VerifyChecksums(layout, p, "v0.1.0"), "run `make dist`")
	require.NoError(t, dist.WriteChecksums(layout, p, "v0.1.0"))
	require.NoError(t, dist.VerifyChecksums(layout, p, "v0.1.0"))

	require.NoError(t, os.WriteFile(layout.Image(p, "v0.1.0", "arm64"), []byte("modified"), 0o600))
	assert.ErrorContains(t, dist.VerifyChecksums(layout, p, "v0.1.0"), "do not match")
}

func TestClean_KeepsUnrelatedFiles(t *testing.T) {
	t.Parallel()
	layout := placeholderRelease(t)
	require.NoError(t, os.WriteFile(filepath.Join(layout.Out, "images", "other.tar"), []byte("x"), 0o600))
	require.NoError(t, layout.Clean())
	assert.Equal(t, map[string][]byte{"images/other.tar": []byte("x")}, readDir(t, layout.Out))
}

func assertStatic(t *testing.T, program, arch string) {
	t.Helper()
	file, err := elf.Open(program)
	require.NoError(t, err)
	defer file.Close()
	assert.Equal(t, map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch], file.Machine)
	libraries, err := file.ImportedLibraries()
	require.NoError(t, err)
	assert.Empty(t, libraries)
	for _, part := range file.Progs {
		assert.NotEqual(t, elf.PT_INTERP, part.Type, "a static program needs no loader")
	}
}
