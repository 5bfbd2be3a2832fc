// SPDX-License-Identifier: Apache-2.0

package catalog_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var destination = catalog.Destination{Location: "snapshots", Dir: "zoo/tiger/1"}

func TestFormats(t *testing.T) {
	t.Parallel()
	now := metav1.NewTime(testenv.Now)
	entry := catalog.Entry{
		Name: "first", Generated: true, Destination: destination, Time: now, Snapshot: "zoo/tiger/1/1.db", Size: 1,
		Result: catalog.SnapshotNotVerifiedReason, Failure: "failure",
	}
	run := catalog.Run{
		ID:        "1",
		Backup:    "second",
		Scheduled: true,
		Started:   now,
		Deadline:  now,
		Claim:     "snapshots",
		Inputs:    "a",
		Problem:   "b",
	}
	run.Label = snapshots.Label{Minor: 35, Purpose: snapshots.BeforeUpgrade}
	run.Revision = "revision"
	entry.Label, entry.Finished = run.Label, now
	daily := schedule.New("@daily", types.NamespacedName{Namespace: "zoo", Name: "tiger"}, testenv.Now)
	daily.RecordFailure(testenv.Now)
	testenv.GoldenRecord(t, catalog.Format(), catalog.Catalog{
		Destination: destination, Entries: []catalog.Entry{entry}, Run: run, Runs: 2, Aborted: run, Waiting: "cause",
		Check: catalog.Check{Fingerprint: "a", Confirmed: true, Time: now, Problem: "b"}, Schedule: daily,
		Database: catalog.Database{Usage: etcddb.Usage{File: 2, InUse: 1, Quota: 3}, Run: "1", Alarm: "a", FullPercent: 80},
	})
	testenv.GoldenRecord(t, catalog.ResultsFormat(), catalog.Results{Backup: entry, Restores: catalog.Restores{
		{
			Name: "outage", Snapshot: "1.db", UID: "uid", Result: catalog.RestoringReason, Cause: "cause", Confirmations: 1,
			Undo: "2.db", Progress: catalog.Progress{Phase: "Stopping", Since: 1, Minor: 35, Source: "old", Target: "new"},
		},
	}})
}

func verified(c catalog.Catalog) (names []string) {
	for _, entry := range c.Entries {
		if entry.Verified() {
			names = append(names, entry.Snapshot)
		}
	}
	return names
}

func TestCatalog_FollowsStore(t *testing.T) {
	t.Parallel()
	for _, keep := range []int{1, 7, 48, 49, 50, 51, 1000} {
		c, retention := catalog.Catalog{Destination: destination}, snapshots.Retention{Latest: keep, Days: 7}
		var store []string
		for hour := range 120 {
			now := testenv.Now.Add(time.Duration(hour) * time.Hour)
			name := destination.Dir + "/" + snapshots.Name(now, 7)
			store = append(store, name)
			expired := retention.Expired(store, name)
			store = slices.DeleteFunc(store, func(old string) bool { return slices.Contains(expired, old) })
			c.Run = catalog.Run{Backup: fmt.Sprint("backup-", hour), Scheduled: hour != 3, Started: metav1.NewTime(now)}
			require.Subset(t, expired, c.RecordVerified(snapshots.Info{Name: name}, retention))

			newest, listing := store[max(0, len(store)-snapshots.MaxListed):], []snapshots.Listed{}
			for _, file := range newest {
				listing = append(listing, snapshots.Listed{File: path.Base(file)})
			}
			require.Equal(t, newest, verified(c), "keep: %d", keep)
			require.Empty(t, c.RecordListing("tiger", listing, now), "keep: %d", keep)

			rebuilt := catalog.Catalog{Destination: destination, Runs: 1}
			rebuilt.Schedule.Last.Time = now.Add(time.Hour)
			rebuilt.RecordListing("tiger", listing, now.Add(time.Hour))
			require.Equal(t, newest, verified(rebuilt))
			require.Equal(t, now, rebuilt.Schedule.Last.Time)
		}
		assert.False(t, c.Pending(&metav1.ObjectMeta{Name: "backup-3"}), "a requested backup must not run again")
		assert.LessOrEqual(t, len(c.Entries), snapshots.MaxListed+1)
	}
}

func TestData_FitsInSecret(t *testing.T) {
	t.Parallel()
	c := catalog.Catalog{Destination: destination}
	for i := range 1500 {
		entry := catalog.Entry{
			Name:        fmt.Sprintf("%0253d", i),
			Destination: destination,
			Result:      catalog.SnapshotVerifiedReason,
		}
		if i >= snapshots.MaxListed {
			entry.Result, entry.Failure = catalog.NoSnapshotReason, strings.Repeat("f", 1024)
		}
		c.Entries = append(c.Entries, entry)
	}
	secret := &corev1.Secret{Data: c.Data()}
	assert.Less(t, secret.Size(), corev1.MaxSecretSize)
	read, err := catalog.Read(secret)
	require.NoError(t, err)
	assert.Len(t, verified(read), snapshots.MaxListed)
	assert.Equal(t, c.Entries[1400:], read.Entries[len(read.Entries)-100:])
}

func TestRead_DiscardsMalformedCatalog(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"{", `{"v":1,"entries":[{}` + strings.Repeat(",{}", 50_000) + "]}"} {
		c, err := catalog.Read(&corev1.Secret{Data: map[string][]byte{"catalog.json": []byte(text)}})
		require.NoError(t, err)
		assert.Zero(t, c)
	}
}

func TestRestores_MergeKeepsFinishedResults(t *testing.T) {
	t.Parallel()
	active := catalog.Restore{Name: "first", Result: catalog.RestoringReason}
	older, newer := catalog.Restores{
		active,
	}, catalog.Restores{
		active.Skipped("x"),
		{Name: "second", Result: catalog.SkippedReason},
	}
	assert.ElementsMatch(t, newer, older.Merge(newer))
	assert.Equal(t, newer, newer.Merge(older))
}
