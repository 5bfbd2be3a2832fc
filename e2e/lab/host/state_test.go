// SPDX-License-Identifier: Apache-2.0

package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

func TestRemoveState_RemovesOnlyMarkedDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	paths := layout.Paths{State: filepath.Join(dir, "state"), Run: filepath.Join(dir, "run")}
	require.NoError(t, RemoveState(paths), "missing directories must be ignored")

	require.NoError(t, ClaimStateDir(paths))
	require.NoError(t, mkdirs(dir, "state/etcd/member", "run/containerd"))
	require.NoError(t, RemoveState(paths))
	assert.NoDirExists(t, paths.State)
	assert.NoDirExists(t, paths.Run)

	require.NoError(t, mkdirs(dir, "state/user-data", "run/containerd"))
	require.ErrorContains(t, RemoveState(paths), "user-data")
	assert.DirExists(t, filepath.Join(paths.State, "user-data"))
	assert.DirExists(t, paths.Run, "a rejected removal must not delete anything")
}

// Unmounting the state directory itself would expose files that do not belong to the lab.
func TestUnmountBelow_KeepsMountOnDirectoryItself(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting needs root")
	}
	dir := t.TempDir()
	paths := layout.Paths{State: filepath.Join(dir, "state"), Run: filepath.Join(dir, "run")}
	require.NoError(t, mkdirs(dir, "state/hidden"))
	mount := func(target string) {
		require.NoError(t, command.Run(t.Context(), "mount", "-t", "tmpfs", "none", target))
		t.Cleanup(func() { _ = unmount([]string{target}) })
	}
	mount(paths.State)
	require.NoError(t, ClaimStateDir(paths))
	require.NoError(t, mkdirs(paths.State, "below"))
	mount(filepath.Join(paths.State, "below"))

	count, err := UnmountBelow(paths.State)
	require.NoError(t, err)
	assert.Equal(t, 1, count)
	require.NoError(t, RemoveState(paths))

	require.NoError(t, unmount([]string{paths.State}))
	assert.DirExists(t, filepath.Join(paths.State, "hidden"))
}
