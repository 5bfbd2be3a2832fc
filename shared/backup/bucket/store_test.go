// SPDX-License-Identifier: Apache-2.0

package bucket_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"

	"github.com/k0smotron/k0smotron/shared/backup/bucket"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func newKey(t *testing.T) string {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	return "# created: today\n" + key.String() + "\n"
}

func newStore(t *testing.T, objects *blob.Bucket, keys string) *bucket.Store {
	t.Helper()
	store, err := bucket.New(objects, keys)
	require.NoError(t, err)
	return store
}

func nameAt(hour int) string {
	return "lion/" + snapshots.Name(testenv.Now.Add(time.Duration(hour)*time.Hour), 7)
}

// writeSnapshot creates a snapshot file in a new temporary directory.
func writeSnapshot(t *testing.T, name, content string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "lion"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	return dir
}

func TestStore_EncryptsSnapshots(t *testing.T) {
	t.Parallel()
	objects, old, name := memblob.OpenBucket(nil), newKey(t), nameAt(0)
	secret := string(bytes.Repeat([]byte("a secret "), 50_000))
	dir := writeSnapshot(t, name, secret)
	require.NoError(t, newStore(t, objects, old).Upload(t.Context(), dir, name))
	read, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	assert.Equal(t, secret, string(read), "the local file must be the decrypted download")

	stored, err := objects.ReadAll(t.Context(), name+".age")
	require.NoError(t, err)
	assert.NotContains(t, string(stored), "a secret")

	key := newKey(t)
	empty := t.TempDir()
	require.ErrorContains(t, newStore(t, objects, key).Download(t.Context(), empty, name), "is encrypted with another key")
	require.NoError(
		t,
		newStore(t, objects, key+old).Download(t.Context(), empty, name+".age"),
		"a previous key must still decrypt",
	)
	next := nameAt(1)
	require.NoError(t, objects.WriteAll(t.Context(), name+".verified", nil, nil))
	require.ErrorContains(
		t,
		newStore(t, objects, key).Upload(t.Context(), writeSnapshot(t, next, "data"), next),
		"is encrypted with another key",
		"an upload must fail if older snapshots have become unreadable",
	)

	require.NoError(t, objects.WriteAll(t.Context(), name+".age", stored[:len(stored)/2], nil))
	empty = t.TempDir()
	require.ErrorContains(t, newStore(t, objects, old).Download(t.Context(), empty, name), "may be damaged")
	assert.NoFileExists(t, filepath.Join(empty, name))
	require.ErrorContains(
		t,
		newStore(t, objects, old).Download(t.Context(), empty, nameAt(1)),
		"does not exist in the bucket",
	)
}

func TestStore_DeletesExpiredSnapshots(t *testing.T) {
	t.Parallel()
	objects := memblob.OpenBucket(nil)
	store := newStore(t, objects, newKey(t))
	require.NoError(t, objects.WriteAll(t.Context(), "lion/mine.db", nil, nil))
	for hour := range 4 {
		require.NoError(t, store.Upload(t.Context(), writeSnapshot(t, nameAt(hour), "data"), nameAt(hour)))
		require.NoError(t, snapshots.MarkVerified(t.Context(), store, nameAt(hour), snapshots.Retention{Latest: 2}))
	}
	for hour := 4; hour < 7; hour++ {
		require.NoError(t, store.Upload(t.Context(), writeSnapshot(t, nameAt(hour), "data"), nameAt(hour)))
	}
	var left []string
	list, listErr := objects.List(nil).All(t.Context())
	for object := range list {
		left = append(left, object.Key)
	}
	require.NoError(t, listErr())
	assert.Equal(t, []string{
		nameAt(2) + ".age", nameAt(2) + ".verified", nameAt(3) + ".age", nameAt(3) + ".verified",
		nameAt(5) + ".age", nameAt(6) + ".age", "lion/mine.db",
	}, left)
}

func TestNew_RejectsInvalidKeys(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{"", "secret", "age1nxmcu2kdr3y93p8k7j0ekwvgqe9wnkepaglmwavzzrxqv4d9d5zqdy3hzd"} {
		_, err := bucket.New(memblob.OpenBucket(nil), keys)
		assert.EqualError(
			t,
			err,
			"encryption-key must contain the output of age-keygen: a line that starts with AGE-SECRET-KEY-1",
		)
	}
}

func TestWriteListing_ReportsUnreadableSnapshotsWithinSizeLimit(t *testing.T) {
	t.Parallel()
	objects, report := memblob.OpenBucket(nil), filepath.Join(t.TempDir(), "report")
	store := newStore(t, objects, newKey(t))
	for hour := range snapshots.MaxListed + 1 {
		name := "lion/" + snapshots.Name(testenv.Now.Add(time.Duration(hour)*time.Hour), testenv.Now.UnixMicro())
		require.NoError(t, store.Upload(t.Context(), writeSnapshot(t, name, "data"), name))
		require.NoError(t, snapshots.MarkVerified(t.Context(), store, name, snapshots.Retention{Latest: 100}))
	}
	for reader, unreadable := range map[*bucket.Store]bool{store: false, newStore(t, objects, newKey(t)): true} {
		require.NoError(t, snapshots.WriteListing(t.Context(), reader, "lion", report))
		text, err := os.ReadFile(report)
		require.NoError(t, err)
		assert.Less(t, len(text)+8*snapshots.MaxListed, 4096, "the largest sizes have eight more digits")
		decoded, err := snapshots.ListingFormat().Decode(string(text))
		require.NoError(t, err)
		listing := decoded.Snapshots
		require.Len(t, listing, snapshots.MaxListed)
		assert.Equal(t, testenv.Now.Add(time.Hour), snapshots.Time(listing[0].File))
		assert.Equal(t, unreadable, listing[0].Unreadable)
	}
}

// Existing snapshots must remain restorable, so the golden file must never change.
func TestStoredLayout(t *testing.T) {
	t.Parallel()
	objects, name := memblob.OpenBucket(nil), nameAt(0)
	store, dir := newStore(t, objects, newKey(t)), writeSnapshot(t, name, "etcd snapshot")
	require.NoError(t, store.Upload(t.Context(), dir, name))
	for _, target := range []snapshots.Store{snapshots.Volume(dir), store} {
		require.NoError(t, snapshots.MarkVerified(t.Context(), target, name, snapshots.Retention{Latest: 1}))
	}
	var layout []byte
	for i, files := range []fs.FS{os.DirFS(dir), objects} {
		names, err := fs.Glob(files, "*/*")
		require.NoError(t, err)
		for _, file := range names {
			content, err := fs.ReadFile(files, file)
			require.NoError(t, err)
			header, _, _ := bytes.Cut(content, []byte("\n"))
			layout = fmt.Appendf(layout, "%s: %s %q\n", []string{"volume", "bucket"}[i], file, header)
		}
	}
	testenv.Golden(t, "testdata/layout.txt", layout)
}

func TestCheckSignedURL_RejectsBucketThatCannotSign(t *testing.T) {
	t.Parallel()
	err := newStore(t, memblob.OpenBucket(nil), newKey(t)).CheckSignedURL(t.Context(), nameAt(1))
	assert.ErrorContains(t, err, "a restore would fail")
}
