// SPDX-License-Identifier: Apache-2.0

package host

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRemoveTmpfs_EmptiesDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "member", "wal"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "member", "wal", "0.wal"), []byte("log"), 0o600))
	// For users other than root, unmounting fails with EPERM even if nothing is mounted.
	if err := RemoveTmpfs(dir); !errors.Is(err, syscall.EPERM) {
		require.NoError(t, err)
	}
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Empty(t, entries)
}

func TestRemoveTmpfs_IgnoresMissingDirectory(t *testing.T) {
	t.Parallel()
	require.NoError(t, RemoveTmpfs(filepath.Join(t.TempDir(), "none")))
}

func TestEnsureTmpfs_SkipsExistingMountPoint(t *testing.T) {
	t.Parallel()
	require.NoError(t, EnsureTmpfs("/proc"), "/proc is already a mount point")
}

func TestEnsureTmpfs_FailsIfParentIsFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.ErrorContains(t, EnsureTmpfs(filepath.Join(file, "etcd")), "creating the tmpfs mount point")
}
