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
