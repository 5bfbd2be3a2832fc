// SPDX-License-Identifier: Apache-2.0

package snapshots_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/pki"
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

func TestRetention_BurstKeepsHistory(t *testing.T) {
	t.Parallel()
	var stored []string
	name := func(day, minute int) string {
		return snapshots.Name(testenv.Now.AddDate(0, 0, day).Add(time.Duration(minute)*time.Minute), 7)
	}
	for _, day := range []int{0, 7, 14, 21} {
		for minute := range 20 {
			stored = append(stored, name(day, minute))
			expired := snapshots.Retention{Latest: 2, Days: 3}.Expired(stored, name(day, minute))
			stored = slices.DeleteFunc(stored, func(old string) bool { return slices.Contains(expired, old) })
		}
	}
	assert.Equal(t, []string{name(7, 0), name(14, 0), name(21, 0), name(21, 18), name(21, 19)}, stored)
}

func TestFormats(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, snapshots.RecordFormat(), snapshots.Record{
		Keys: map[string][]byte{"key-1-66687aad": {0}}, Sealed: []byte("age"), KeyNames: []string{"key-1-66687aad"},
		Storage: "uid",
		Prefix:  "/tiger",
		Import: &snapshots.Import{
			Issuer: "https://issuer.example.org",
			Minor:  36, Network: map[string]string{"provider": "calico"}, Charts: []string{"a"},
			Samples: []snapshots.Sample{{Resource: "secrets", Provider: "aescbc", Name: "a", Path: "/a", Ciphertext: []byte{1}}},
		},
		Pairs: map[pki.Purpose]pki.Pair{pki.KubernetesCA: {Cert: []byte("a"), Key: []byte("b")}},
	})
	testenv.GoldenRecord(
		t,
		snapshots.InfoFormat(),
		snapshots.Info{Name: "tiger/1.db", Size: 1, Revision: 2, Keys: 3, RecordHash: "ab", AgeKeyID: "cd"},
	)
	testenv.GoldenRecord(t, snapshots.ListingFormat(),
		snapshots.Listing{Snapshots: []snapshots.Listed{{File: "1.db", Size: 1, Unreadable: true}}})
	assert.Equal(t, "k0smotron.io/cluster", snapshots.RecordFormat().Key)
}
