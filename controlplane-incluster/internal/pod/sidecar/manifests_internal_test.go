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

func TestManifests_AreHeldUntilWritten(t *testing.T) {
	t.Parallel()
	manifests := filepath.Join(t.TempDir(), "manifests")
	held := func(dir string) bool {
		_, err := os.Lstat(filepath.Join(manifests, dir, holdFile))
		return err == nil
	}
	write := func(dir, name string, at time.Time) {
		path := filepath.Join(manifests, dir, name)
		require.NoError(t, os.WriteFile(path, nil, 0o600))
		require.NoError(t, os.Chtimes(path, at, at))
	}
	dirs := []string{"coredns", "kubeproxy", "off"}
	require.NoError(t, holdManifests(manifests, dirs))
	for _, dir := range dirs {
		assert.True(t, held(dir), dir)
		_, err := os.Stat(filepath.Join(manifests, dir, holdFile))
		require.ErrorIs(t, err, os.ErrNotExist, "the hold file must be unreadable")
	}

	synctest.Test(t, func(t *testing.T) {
		done := make(chan error, 1)
		go func() { done <- releaseManifests(t.Context(), manifests) }()
		time.Sleep(5 * manifestsSettleTime)
		synctest.Wait()
		assert.True(t, held("coredns"), "nothing is written yet")

		write("coredns", "coredns.yaml", time.Now())
		write("kubeproxy", ".half.yaml", time.Now())
		time.Sleep(3 * manifestsSettleTime)
		synctest.Wait()
		assert.False(t, held("coredns"))
		assert.True(t, held("kubeproxy"), "temporary files must be ignored")

		write("kubeproxy", "kube-proxy.yaml", time.Now())
		require.NoError(t, os.RemoveAll(filepath.Join(manifests, "off"))) // k0s does this for disabled components.
		require.NoError(t, <-done, "must return after releasing the last directory")
		assert.False(t, held("kubeproxy"))
	})

	require.NoError(t, holdManifests(manifests, dirs[:2]), "pod restart")
	assert.False(t, held("coredns"), "a directory with manifests must not be held")
}
