// SPDX-License-Identifier: Apache-2.0

// Package binaries_test tests how .github/tools/build downloads officially released binaries.
package binaries_test

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

const script = ".github/tools/build"

// helloFamily returns the files of a module with two trivial programs.
func helloFamily() map[string]string {
	return map[string]string{
		"go.mod":      "module hello\n\ngo 1.26.0\n",
		"one/main.go": "package main\n\nfunc main() { println(\"built\") }\n",
		"two/main.go": "package main\n\nfunc main() { println(\"built\") }\n",
		"binaries":    "version hello\nbinary one hello/one\nbinary two hello/two\n",
		"release":     "file https://example.com/{program}\nchecksums https://example.com/sums\n",
	}
}

func TestBuild_DownloadsReleasedBinaries(t *testing.T) {
	t.Parallel()
	platform := runtime.GOOS + "-" + runtime.GOARCH
	kubectl := "/dl.k8s.io/release/" + layout.KubernetesVersion + "/bin/" + runtime.GOOS + "/" + runtime.GOARCH + "/kubectl"
	etcd := "/github.com/etcd-io/etcd/releases/download/" + layout.EtcdVersion + "/"
	name := "etcd-" + layout.EtcdVersion + "-" + platform
	packed := archive(t, name+"/etcd", "the etcd")
	mirror := httptest.NewServer(fileServer{
		kubectl:                 "the kubectl",
		kubectl + ".sha256":     sum("the kubectl"),
		etcd + name + ".tar.gz": packed,
		etcd + "SHA256SUMS":     sum("another") + "  another.tar.gz\n" + sum(packed) + "  " + name + ".tar.gz\n",
	})
	defer mirror.Close()
	b := newBuild(t, mirror.URL)

	for range 2 { // The second run must use the cache.
		dirs, messages, err := b.run(t, "kubernetes:kubectl", "etcd:etcd")
		require.NoError(t, err, messages)
		require.Len(t, dirs, 2)
		assert.Equal(t, "the kubectl", read(t, dirs[0], "kubectl"))
		assert.Equal(t, "the etcd", read(t, dirs[1], "etcd"))
		mirror.Close()
	}
}

func TestBuild_FailsOnChecksumMismatch(t *testing.T) {
	t.Parallel()
	mirror := httptest.NewServer(fileServer{"/example.com/one": "not the one", "/example.com/sums": sum("the one")})
	defer mirror.Close()
	b := newBuild(t, mirror.URL)

	_, messages, err := b.run(t, "hello")
	require.Error(t, err)
	assert.Contains(t, messages, "https://example.com/one does not match its published SHA-256 "+sum("the one"))
	programs, err := filepath.Glob(filepath.Join(b.cache, "k0smotron/bin/hello-/one*"))
	require.NoError(t, err)
	assert.Empty(t, programs)
}

func TestBuild_CompilesIfDownloadFails(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	for name, handler := range map[string]http.Handler{
		"NoSuchFile":         fileServer{},
		"LoginPage":          fileServer{"/example.com/one": "<html>", "/example.com/two": "<html>", "/example.com/sums": "<html>"},
		"ChecksumsOnly":      fileServer{"/example.com/sums": sum("the one")},
		"UnresponsiveServer": http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { requests.Add(1); <-r.Context().Done() }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mirror := httptest.NewServer(handler)
			t.Cleanup(mirror.Close)
			dirs, messages, err := newBuild(t, mirror.URL).run(t, "hello")
			require.NoError(t, err, messages)
			for _, program := range []string{"one", "two"} {
				output, err := exec.CommandContext(t.Context(), filepath.Join(dirs[0], program)).CombinedOutput()
				require.NoError(t, err)
				assert.Equal(t, "built\n", string(output))
			}
		})
	}
	t.Cleanup(func() {
		assert.EqualValues(t, 1, requests.Load(), "an unresponsive server must be tried only once")
	})
}

// fileServer maps URL paths to response bodies.
type fileServer map[string]string

func (f fileServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, exists := f[r.URL.Path]
	if !exists {
		http.NotFound(w, r)
		return
	}
	_, _ = w.Write([]byte(content))
}

// build is a copy of the build script with an isolated cache and mirror.
type build struct{ repository, cache, mirror string }

func newBuild(t *testing.T, mirror string) build {
	t.Helper()
	b := build{repository: t.TempDir(), cache: t.TempDir(), mirror: mirror}
	for _, file := range []string{script, ".github/tools/progress"} {
		write(t, filepath.Join(b.repository, file), read(t, "../../testdata/repository", file))
	}
	families := filepath.Join(b.repository, "e2e/lab/binaries")
	for _, family := range []string{"kubernetes", "etcd"} {
		require.NoError(t, os.CopyFS(filepath.Join(families, family), os.DirFS(family)))
	}
	for name, content := range helloFamily() {
		write(t, filepath.Join(families, "hello", name), content)
	}
	return b
}

// run runs the script and returns the directories that it prints, and its stderr.
func (b build) run(t *testing.T, families ...string) (dirs []string, messages string, err error) {
	t.Helper()
	goCache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	require.NoError(t, err)
	var stderr strings.Builder
	arguments := append([]string{"binaries"}, families...)
	cmd := exec.CommandContext(t.Context(), filepath.Join(b.repository, script), arguments...)
	cmd.Env = append(os.Environ(),
		"XDG_CACHE_HOME="+b.cache, "GOCACHE="+strings.TrimSpace(string(goCache)), "DOWNLOAD_MIRROR="+b.mirror)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	return strings.Fields(string(output)), stderr.String(), err
}

func write(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o755))
}

func read(t *testing.T, dir, program string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, program))
	require.NoError(t, err)
	return string(content)
}

func sum(content string) string {
	hash := sha256.Sum256([]byte(content))
	return hex.EncodeToString(hash[:])
}

// archive returns a .tar.gz archive that contains a single file.
func archive(t *testing.T, name, content string) string {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, name), content)
	packed, err := exec.CommandContext(t.Context(), "tar", "-czC", dir, name).Output()
	require.NoError(t, err)
	return string(packed)
}
