// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestPrune_DeletesOnlyExpiredAndFailedSnapshots(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	name := func(hour int) string {
		return filepath.Join(dir, snapshots.Name(testenv.Now.Add(time.Duration(hour)*time.Hour), 7))
	}
	write := func(paths ...string) {
		for _, path := range paths {
			require.NoError(t, os.WriteFile(path, nil, 0o600))
		}
	}
	write(filepath.Join(dir, "mine.db"), name(9)+snapshots.VerifiedSuffix, name(9)) // From a node with clock skew.
	for hour := range 4 {
		write(name(hour))
		require.NoError(t,
			snapshots.MarkVerified(t.Context(), volumeStore(dir), filepath.Base(name(hour)), snapshots.Retention{Latest: 2}))
	}
	old := filepath.Join(dir, "old"+partSuffix)
	write(name(4), name(5), old, filepath.Join(dir, "new"+partSuffix))
	require.NoError(t, os.Chtimes(old, testenv.Now, testenv.Now.Add(-time.Hour)))
	require.NoError(t, os.Chtimes(filepath.Join(dir, "new"+partSuffix), testenv.Now, testenv.Now))
	require.NoError(t, removeUnverified(dir, testenv.Now))

	files, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	unverified, verified := snapshots.Sorted(files)
	assert.Equal(t, []string{name(5)}, unverified)
	assert.Equal(t, []string{name(2), name(3), name(9)}, verified)
	assert.FileExists(t, filepath.Join(dir, "mine.db"))
	assert.FileExists(t, filepath.Join(dir, "new"+partSuffix))
	assert.NoFileExists(t, old)
}

func TestCheckLatest_RejectsOutdatedSnapshot(t *testing.T) {
	t.Parallel()
	volume := t.TempDir()
	old, newer := "ns/lion/b/"+snapshots.Name(testenv.Now, 7), "ns/lion/a/"+snapshots.Name(testenv.Now.Add(time.Hour), 7)
	check := func(dir, snapshot string) error {
		return Run(
			t.Context(),
			[]string{snapshots.CommandCheckLatest, "--volume=" + volume, "--dir=" + dir, "--snapshot=" + snapshot},
		)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(volume, filepath.Dir(newer)), modeDir))
	require.NoError(t, volumeStore(volume).Touch(t.Context(), newer))
	require.NoError(t, check("ns/lion", old), "the newer snapshot is not verified")
	require.NoError(t, volumeStore(volume).Touch(t.Context(), newer+snapshots.VerifiedSuffix))
	require.ErrorContains(t, check("ns/lion", old), newer)
	require.NoError(t, check("ns/lion", newer))
	require.NoError(t, check("ns/copy", old), "a Cluster with another name can start from any snapshot")
}
