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

// TestPruning: proven snapshots go when newer ones are proven, failures do not fill the volume, and files of others stay.
func TestPruning(t *testing.T) {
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
	write(filepath.Join(dir, "mine.db"), name(9)+snapshots.VerifiedSuffix, name(9)) // By a clock that is ahead.
	for hour := range 4 {
		write(name(hour))
		require.NoError(t, markProven(name(hour), 2))
	}
	old := filepath.Join(dir, "old"+partSuffix)
	write(name(4), name(5), old, filepath.Join(dir, "new"+partSuffix))
	require.NoError(t, os.Chtimes(old, testenv.Now, testenv.Now.Add(-time.Hour)))
	require.NoError(t, os.Chtimes(filepath.Join(dir, "new"+partSuffix), testenv.Now, testenv.Now))
	require.NoError(t, removeUnproven(dir, testenv.Now))

	files, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	unproven, proven := snapshots.Sorted(files)
	assert.Equal(t, []string{name(5)}, unproven)
	assert.Equal(t, []string{name(2), name(3), name(9)}, proven)
	assert.FileExists(t, filepath.Join(dir, "mine.db"))
	assert.FileExists(t, filepath.Join(dir, "new"+partSuffix))
	assert.NoFileExists(t, old)
}
