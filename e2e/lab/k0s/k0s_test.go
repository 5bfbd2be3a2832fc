// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

func TestFind_TakesVersionFromBinary(t *testing.T) {
	path := filepath.Join(t.TempDir(), "k0s")
	t.Setenv(BinaryEnvVar, path)
	_, err := Find(t.Context(), layout.Paths{})
	require.ErrorContains(t, err, "getting the version of K0S_BINARY=")

	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\necho v1.35.7+k0s.0\n"), 0o755))
	binary, err := Find(t.Context(), layout.Paths{})
	require.NoError(t, err)
	assert.Equal(t, Binary{Path: path, Version: "v1.35.7+k0s.0", Origin: "k0s v1.35.7+k0s.0 from K0S_BINARY"}, binary)
}

func TestReplaceVersions_KeepsFormats(t *testing.T) {
	assert.Equal(t, "v1.35.7+k0s v1.35.7+k0s.0 k0s:v1.35.7-k0s.0 etcd:v3.6.14",
		ReplaceVersions("v1.36.3+k0s v1.36.3+k0s.2 k0s:v1.36.3-k0s.2 etcd:v3.6.14", "v1.35.7+k0s.0"))
}

func TestFind_DownloadsOfficialRelease(t *testing.T) {
	server := githubtest.Start(t)
	original := http.DefaultTransport
	http.DefaultTransport = server.Transport
	t.Cleanup(func() { http.DefaultTransport = original })
	for _, variable := range []string{BinaryEnvVar, standInEnvVar, "DOWNLOAD_MIRROR"} {
		t.Setenv(variable, "")
	}
	paths := layout.Paths{Cache: t.TempDir()}

	_, err := Find(t.Context(), paths)
	require.ErrorContains(t, err, "404 Not Found; retry, set K0S_BINARY", "an HTTP error must not select the stand-in")

	server.AddK0sRelease(Version, []byte("k0s"))
	binary, err := Find(t.Context(), paths)
	require.NoError(t, err)
	content, err := os.ReadFile(binary.Path)
	require.NoError(t, err)
	assert.Equal(t, "k0s", string(content))

	http.DefaultTransport = original
	t.Setenv("DOWNLOAD_MIRROR", "http://127.0.0.1:1")
	_, err = Find(t.Context(), paths)
	require.NoError(t, err, "a cached binary must not be downloaded again")
	_, err = Find(t.Context(), layout.Paths{Cache: t.TempDir()})
	require.ErrorContains(t, err, "connection refused")
}

func TestFind_UsesMirror(t *testing.T) {
	sum := sha256.Sum256([]byte("k0s"))
	name := "k0s-" + Version + "-" + layout.Arch()
	dir := "/github.com/k0sproject/k0s/releases/download/" + Version + "/"
	mux := http.NewServeMux()
	mux.HandleFunc(dir+"sha256sums.txt", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(hex.EncodeToString(sum[:]) + " *" + name + "\n"))
	})
	mux.HandleFunc(dir+name, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("k0s")) })
	mirror := httptest.NewServer(mux)
	defer mirror.Close()
	t.Setenv(BinaryEnvVar, "")
	t.Setenv(standInEnvVar, "")
	t.Setenv("DOWNLOAD_MIRROR", mirror.URL+"/")

	binary, err := Find(t.Context(), layout.Paths{Cache: t.TempDir()})
	require.NoError(t, err)
	assert.FileExists(t, binary.Path)
	assert.Equal(t, "the official release "+Version, binary.Origin)
}

func TestImageNames_MatchManifests(t *testing.T) {
	t.Parallel()
	paths := layout.Paths{Cache: "/cache"}
	assert.Equal(t, "ghcr.io/k0sproject/k0s:v1.36.3-k0s.2", Image(paths, Binary{Path: "/k0s", Version: Version}).Name)
	assert.Equal(t, "quay.io/coreos/etcd:v3.6.14", EtcdImage(paths).Name)
}
