// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestManifestsAreAwaited: k0s can apply no folder before it has written it, and each one soon after.
func TestManifestsAreAwaited(t *testing.T) {
	t.Parallel()
	manifests := filepath.Join(t.TempDir(), "manifests")
	held := func(folder string) bool {
		_, err := os.Lstat(filepath.Join(manifests, folder, awaited))
		return err == nil
	}
	write := func(folder, name string, at time.Time) {
		path := filepath.Join(manifests, folder, name)
		require.NoError(t, os.WriteFile(path, nil, 0o600))
		require.NoError(t, os.Chtimes(path, at, at))
	}
	folders := []string{"coredns", "kubeproxy", "off"}
	require.NoError(t, await(manifests, folders))
	for _, folder := range folders {
		assert.True(t, held(folder), folder)
		_, err := os.Stat(filepath.Join(manifests, folder, awaited))
		require.ErrorIs(t, err, os.ErrNotExist, "what k0s finds cannot be read")
	}

	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		go func() { ended <- release(t.Context(), manifests) }()
		time.Sleep(5 * manifestsPause)
		synctest.Wait()
		assert.True(t, held("coredns"), "nothing is written yet")

		write("coredns", "coredns.yaml", time.Now())
		write("kubeproxy", ".half.yaml", time.Now())
		time.Sleep(3 * manifestsPause)
		synctest.Wait()
		assert.False(t, held("coredns"))
		assert.True(t, held("kubeproxy"), "a file that is still being written is none")

		write("kubeproxy", "kube-proxy.yaml", time.Now())
		require.NoError(t, os.RemoveAll(filepath.Join(manifests, "off"))) // as k0s does with what is switched off
		require.NoError(t, <-ended, "it ends with the last one")
		assert.False(t, held("kubeproxy"))
	})

	require.NoError(t, await(manifests, folders[:2]), "a pod that starts again")
	assert.False(t, held("coredns"), "its manifests are there already")
}
