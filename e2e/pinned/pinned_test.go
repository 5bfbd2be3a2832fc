// SPDX-License-Identifier: Apache-2.0

package pinned_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/fetch"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/pinned"
)

func TestBuild_DownloadsFromDefaultURLsThroughProxy(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("Go ignores SSL_CERT_FILE on " + runtime.GOOS)
	}
	const platform = "-linux-" + runtime.GOARCH
	const etcd = "etcd-" + layout.EtcdVersion + platform
	packed := archive(t, etcd+"/etcd", "etcd")
	server := githubtest.Start(t)
	server.AddKubernetesBinary(layout.KubernetesVersion, "kubectl", []byte("kubectl"))
	server.AddRelease("etcd-io/etcd", layout.EtcdVersion, map[string][]byte{
		etcd + ".tar.gz": packed,
		"SHA256SUMS":     []byte(sum("other") + "  other.tar.gz\n" + sum(string(packed)) + "  " + etcd + ".tar.gz\n"),
	})
	server.AddRelease("kubernetes-sigs/kind", layout.KindVersion, map[string][]byte{
		"kind" + platform: []byte("kind"), "kind" + platform + ".sha256sum": []byte(sum("kind") + "  kind" + platform + "\n"),
	})
	server.AddRelease("kubernetes-sigs/cluster-api", layout.ClusterAPIVersion,
		map[string][]byte{"clusterctl" + platform: []byte("clusterctl"), "metadata.yaml": nil})
	program, cache := filepath.Join(t.TempDir(), "build"), filepath.Join(t.TempDir(), "with space")
	require.NoError(t, command.Run(t.Context(), "go", "build", "-o", program, "./cmd/build"))

	for _, mirror := range []string{"", "http://127.0.0.1:1"} { // The second run must use the cache.
		build := exec.Command(program, "binaries", "kubernetes:kubectl", "etcd:etcd", "kind", "capi:clusterctl")
		build.Dir, build.Stderr = "..", t.Output()
		build.Env = append(os.Environ(), append(server.Env, "XDG_CACHE_HOME="+cache, "DOWNLOAD_MIRROR="+mirror)...)
		output, err := build.Output()
		require.NoError(t, err)
		for i, name := range []string{"kubectl", "etcd", "kind", "clusterctl"} {
			assert.Equal(t, sum(name), sum(read(t, strings.Split(string(output), "\n")[i], name)), name)
		}
	}
}

func TestBinaries_FailsOnChecksumMismatch(t *testing.T) {
	builder := newBuilder(t, files(map[string]string{"one": "modified", "sums": sum("official")}))
	_, err := builder.Binaries(t.Context(), "hello")
	require.ErrorIs(t, err, fetch.ErrChecksum)
	assert.NoFileExists(t, filepath.Join(builder.Cache, "bin/hello-v1.0.0/one"))
}

func TestBinaries_CompilesAndReportsCauseIfDownloadFails(t *testing.T) {
	var requests atomic.Int32
	for cause, handler := range map[string]http.Handler{
		"sums returned 404":   files(nil),
		"one returned 404":    files(map[string]string{"sums": sum("official")}),
		"no SHA-256 checksum": files(map[string]string{"one": "<html>", "sums": "<html>"}),
		"EOF": http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			requests.Add(1)
			panic(http.ErrAbortHandler)
		}),
	} {
		var progress strings.Builder
		builder := newBuilder(t, handler)
		builder.Progress = &progress
		dir, err := builder.Binaries(t.Context(), "hello")
		require.NoError(t, err)
		assert.Contains(t, progress.String(), cause)
		assertCompiled(t, dir, "one")
		assertCompiled(t, dir, "two")
		assert.NoFileExists(t, filepath.Join(dir, "three"))
	}
	assert.EqualValues(t, 1, requests.Load(), "an unreachable server must be tried only once")
}

func TestBinaries_FromSourceReplacesOfficialBinary(t *testing.T) {
	builder := newBuilder(t, files(map[string]string{"three": "official", "sums": sum("official")}))
	dir, err := builder.Binaries(t.Context(), "hello:three")
	require.NoError(t, err)
	assert.Equal(t, "official", read(t, dir, "three"))
	for _, builder.FromSource = range []bool{true, false} {
		_, err = builder.Binaries(t.Context(), "hello:three")
		require.NoError(t, err)
		assertCompiled(t, dir, "three")
	}
}

// newBuilder returns a builder for a repository with the family "hello", and serves its downloads with handler.
func newBuilder(t *testing.T, handler http.Handler) pinned.Builder {
	t.Helper()
	mirror := httptest.NewServer(handler)
	t.Cleanup(mirror.Close)
	t.Setenv("DOWNLOAD_MIRROR", mirror.URL)
	builder := pinned.Builder{Repo: t.TempDir(), Cache: t.TempDir(), Progress: io.Discard}
	for name, content := range map[string]string{
		"go.mod":     "module hello\ngo 1.26.0\nrequire example.com/pin v1.0.0\nreplace example.com/pin => ./pin\n",
		"pin/go.mod": "module example.com/pin\n",
		"main.go":    "package main\nvar version string\nfunc main() { print(version) }\n",
		"binaries": "version example.com/pin\nldflags -X main.version={version}+k0s\n" +
			"binary one .\nbinary two .\noptional three .\n",
		"release": "file https://example.com/{program}\nchecksums https://example.com/sums\n",
	} {
		require.NoError(t, layout.Write(filepath.Join(builder.Repo, "e2e/lab/binaries/hello", name), []byte(content), 0o644))
	}
	return builder
}

func files(contents map[string]string) http.Handler {
	served := fstest.MapFS{}
	for name, content := range contents {
		served["example.com/"+name] = &fstest.MapFile{Data: []byte(content)}
	}
	return http.FileServerFS(served)
}

func assertCompiled(t *testing.T, dir, program string) {
	t.Helper()
	output, err := exec.Command(filepath.Join(dir, program)).CombinedOutput()
	require.NoError(t, err)
	assert.Equal(t, "v1.0.0+k0s", string(output))
}

func read(t *testing.T, dir, program string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, program))
	require.NoError(t, err)
	return string(content)
}

func sum(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

// archive returns a .tar.gz archive that contains a single file.
func archive(t *testing.T, name, content string) []byte {
	t.Helper()
	var packed bytes.Buffer
	compressed := gzip.NewWriter(&packed)
	writer := tar.NewWriter(compressed)
	require.NoError(t, writer.AddFS(fstest.MapFS{name: {Data: []byte(content)}}))
	require.NoError(t, writer.Close())
	require.NoError(t, compressed.Close())
	return packed.Bytes()
}
