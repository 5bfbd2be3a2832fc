// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEmbed_AppendsCurrentPayloadOnce(t *testing.T) {
	dir := t.TempDir()
	bare := Binary{Path: filepath.Join(dir, "k0s"), Version: Version}
	require.NoError(t, os.WriteFile(bare.Path, []byte("#!/bin/sh\nexec echo "+Version+"\n"), 0o755))
	payload := map[string]string{"etcd": filepath.Join(dir, "etcd")}

	for _, content := range []string{"first build", "second build"} {
		require.NoError(t, os.WriteFile(payload["etcd"], []byte(content), 0o755))
		packaged, err := Embed(bare, payload, dir)
		require.NoError(t, err)

		version, err := versionOf(t.Context(), packaged.Path)
		require.NoError(t, err)
		assert.Equal(t, Version, version)
		archive, err := zip.OpenReader(packaged.Path)
		require.NoError(t, err)
		embedded, err := fs.ReadFile(archive, "etcd")
		require.NoError(t, err)
		assert.Equal(t, content, string(embedded))
		require.NoError(t, archive.Close())

		again, err := Embed(packaged, payload, dir)
		require.NoError(t, err)
		assert.Equal(t, packaged, again, "a packaged binary must not be packaged again")
	}
}

func TestEmbed_RequiresPayloadForOtherKubernetesVersion(t *testing.T) {
	executable, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Skip("the test binary is not an ELF executable")
	}
	dir := t.TempDir()
	binary := Binary{Path: filepath.Join(dir, "k0s"), Version: "v1.35.7+k0s.0"}
	require.NoError(t, os.WriteFile(binary.Path, executable, 0o755))
	_, err = Embed(binary, nil, dir)
	require.ErrorContains(t, err, "has no embedded components")

	require.NoError(t, os.Truncate(binary.Path, int64(len(executable))+2<<20))
	packaged, err := Embed(binary, nil, dir)
	require.NoError(t, err)
	assert.Equal(t, binary, packaged)
}
