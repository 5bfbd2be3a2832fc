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
		require.NoError(t, markVerified(name(hour), 2))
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
