// SPDX-License-Identifier: Apache-2.0

package snapshots_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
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
		require.NoError(
			t,
			snapshots.MarkVerified(
				t.Context(),
				snapshots.Volume(dir),
				filepath.Base(name(hour)),
				snapshots.Retention{Latest: 2},
			),
		)
	}
	old := filepath.Join(dir, "old"+snapshots.PartSuffix)
	write(name(4), name(5), old, filepath.Join(dir, "new"+snapshots.PartSuffix))
	require.NoError(t, os.Chtimes(old, testenv.Now, testenv.Now.Add(-time.Hour)))
	require.NoError(t, os.Chtimes(filepath.Join(dir, "new"+snapshots.PartSuffix), testenv.Now, testenv.Now))
	require.NoError(t, snapshots.RemoveUnverified(dir, testenv.Now))

	files, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	unverified, verified := snapshots.Sorted(files)
	assert.Equal(t, []string{name(5)}, unverified)
	assert.Equal(t, []string{name(2), name(3), name(9)}, verified)
	assert.FileExists(t, filepath.Join(dir, "mine.db"))
	assert.FileExists(t, filepath.Join(dir, "new"+snapshots.PartSuffix))
	assert.NoFileExists(t, old)
}
