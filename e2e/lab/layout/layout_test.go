// SPDX-License-Identifier: Apache-2.0

package layout

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWrite_SkipsUnchangedFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "new", "file")
	require.NoError(t, Write(path, []byte("one"), 0o600))
	old := time.Unix(1000, 0)
	require.NoError(t, os.Chtimes(path, old, old))

	require.NoError(t, Write(path, []byte("one"), 0o600))
	assert.True(t, modified(t, path).Equal(old))
	require.NoError(t, Write(path, []byte("two"), 0o600))
	assert.False(t, modified(t, path).Equal(old))
}

func modified(t *testing.T, path string) time.Time {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	return info.ModTime()
}
