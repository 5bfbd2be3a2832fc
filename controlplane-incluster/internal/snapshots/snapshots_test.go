// SPDX-License-Identifier: Apache-2.0

package snapshots_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestSnapshotRevision(t *testing.T) {
	t.Parallel()
	revision, isSnapshot := snapshots.Revision("lion/" + snapshots.Name(testenv.Now, 48213))
	assert.True(t, isSnapshot)
	assert.EqualValues(t, 48213, revision)
	for _, name := range []string{"mine.db", "20261220T101500Z.db", "20261220T101500Z-7.db.verified", "20261220T101500Z-7", "today-7.db"} {
		_, isSnapshot := snapshots.Revision(name)
		assert.False(t, isSnapshot, name)
	}
}

func TestRevisionBump_NeverReusesRevisions(t *testing.T) {
	t.Parallel()
	const written = 1_000_000
	now, seen := testenv.Now, int64(written)
	restore := func(snapshot string) {
		from, _ := snapshots.Revision(snapshot)
		restored := from + snapshots.RevisionBump(snapshot, now)
		assert.Greater(t, restored, seen)
		seen = restored + written
		now = now.Add(time.Minute)
	}
	old := snapshots.Name(now, 7)
	restore(old)
	restore(snapshots.Name(now, seen))
	restore(old)
	restore("mine.db")
}
