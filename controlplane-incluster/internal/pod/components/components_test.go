// SPDX-License-Identifier: Apache-2.0

package components_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/components"
)

// bare stands for the k0s executable. It contains a gzip header that starts no stream.
const bare = "\x7fELF \x1f\x8b\x08\x00 code"

var released = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// build compiles an empty program in a directory of a module. target is the argument of go build.
func build(t *testing.T, module, dir, target string) *fstest.MapFile {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, fstest.MapFS{
		"go.mod":                      {Data: []byte("module " + module)},
		"app/app.go":                  {Data: []byte("package app")},
		filepath.Join(dir, "main.go"): {Data: []byte(`package main; import _ "` + module + `/app"; func main() {}`)},
	}))
	cmd := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", "program", target)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "GOWORK=off")
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, string(output))
	content, err := os.ReadFile(filepath.Join(root, "program"))
	require.NoError(t, err)
	return &fstest.MapFile{Data: content}
}

func withZip(t *testing.T, files fstest.MapFS) []byte {
	t.Helper()
	binary := bytes.NewBufferString(bare)
	archive := zip.NewWriter(binary)
	require.NoError(t, archive.AddFS(files))
	require.NoError(t, archive.Close())
	return binary.Bytes()
}

func withGzip(t *testing.T, files fstest.MapFS) []byte {
	t.Helper()
	binary := bytes.NewBufferString(bare)
	for _, file := range files {
		stream := gzip.NewWriter(binary)
		_, err := stream.Write(file.Data)
		require.NoError(t, err)
		require.NoError(t, stream.Close())
	}
	return binary.Bytes()
}

func unpack(t *testing.T, binary []byte, root string) error {
	t.Helper()
	k0s := filepath.Join(t.TempDir(), "k0s")
	require.NoError(t, os.WriteFile(k0s, binary, 0o600))
	require.NoError(t, os.Chtimes(k0s, released, released))
	return components.Unpack(k0s, root, io.Discard)
}

func TestUnpack_WritesLinkTargetsThatK0sReuses(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("builds seven programs; run without -short")
	}
	files := fstest.MapFS{
		"konnectivity-server": build(t, "sigs.k8s.io/apiserver-network-proxy", "cmd/server", "cmd/server/main.go"),
		"kine":                build(t, "github.com/k3s-io/kine", ".", "."),
		"etcd":                build(t, "go.etcd.io/etcd/server/v3", ".", "."),
		"keepalived":          {Data: []byte("not a Go program")},
	}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"} {
		files[name] = build(t, "k8s.io/kubernetes", "cmd/"+name, "./cmd/"+name)
	}
	data := t.TempDir()
	require.NoError(t, components.Link(data))
	for version, binary := range map[string][]byte{"v1.35": withGzip(t, files), "v1.36": withZip(t, files)} {
		root := t.TempDir()
		require.NoError(t, unpack(t, binary, root), version)
		unpacked, err := os.ReadDir(filepath.Join(root, "usr/local/lib/k0s"))
		require.NoError(t, err)
		require.Len(t, unpacked, 6, version)
		for _, entry := range unpacked {
			target, err := os.Readlink(filepath.Join(data, "bin", entry.Name()))
			require.NoError(t, err)
			content, err := os.ReadFile(filepath.Join(root, target))
			require.NoError(t, err)
			assert.True(t, bytes.Equal(files[entry.Name()].Data, content), "content of %s in %s", target, version)
			info, err := entry.Info()
			require.NoError(t, err)
			assert.Equal(t, released, info.ModTime().UTC())
		}
	}
}

func TestUnpack_RequiresAllComponentsExceptKine(t *testing.T) {
	t.Parallel()
	require.ErrorContains(t, unpack(t, []byte(bare), t.TempDir()), "does not embed kube-apiserver")
	files := fstest.MapFS{"kube-apiserver": {}, "kube-controller-manager": {}, "kube-scheduler": {}, "etcd": {}}
	require.ErrorContains(t, unpack(t, withZip(t, files), t.TempDir()), "does not embed konnectivity-server")
	files["konnectivity-server"] = &fstest.MapFile{}
	require.NoError(t, unpack(t, withZip(t, files), t.TempDir()))
}

func TestLink_KeepsCopiesAfterPodRestart(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	require.NoError(t, os.CopyFS(data, fstest.MapFS{"bin/kine": {Data: []byte("copy")}}))
	require.NoError(t, components.Link(data))
	require.NoError(t, components.Link(data))
	content, err := os.ReadFile(filepath.Join(data, "bin", "kine"))
	require.NoError(t, err)
	assert.Equal(t, "copy", string(content))
}
