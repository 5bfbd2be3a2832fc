// SPDX-License-Identifier: Apache-2.0

// Package prepare checks an etcd snapshot and edits it for a new k0s controller. `k0s restore` does neither, and edits
// through the API would come after k0s and the clients have acted on the old state.
package prepare

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"go.etcd.io/bbolt"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

const modeFile = 0o600

var errDamaged = errors.New("the snapshot is damaged")

// Target describes the cluster that receives a snapshot.
type Target struct {
	// Storage is the UID of its kube-system namespace. It is empty for a new cluster, which accepts any snapshot.
	Storage string
	// Prefix is its etcd key prefix.
	Prefix string
	// Now determines the new revision.
	Now time.Time
}

// Snapshot edits a snapshot file in place, and returns its record. After an error, the file is unusable.
func Snapshot(path string, target Target) (record snapshots.Record, err error) {
	err = Edit(path, func(tx *bbolt.Tx) (err error) {
		record, err = target.edit(tx)
		return err
	})
	return record, err
}

// Edit verifies a snapshot file, calls edit and updates the checksum. The buckets "key" and "meta" exist.
func Edit(path string, edit func(*bbolt.Tx) error) error {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND, modeFile) //nolint:gosec // The Job created the file.
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if err := removeHash(file); err != nil {
		return err
	}
	database, err := bbolt.Open(path, modeFile, nil)
	if err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	err = database.Update(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte("key")) == nil || tx.Bucket([]byte("meta")) == nil {
			return fmt.Errorf("%w: it is not an etcd database", errDamaged)
		}
		return edit(tx)
	})
	if err := errors.Join(err, database.Close()); err != nil {
		return err
	}
	return appendHash(file)
}

// removeHash verifies and removes the SHA-256 that etcd appends to the database.
func removeHash(file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	size, hash := max(0, info.Size()-sha256.Size), sha256.New()
	_, hashErr := io.CopyN(hash, file, size)
	stored, err := io.ReadAll(io.LimitReader(file, sha256.Size))
	if err := cmp.Or(hashErr, err); err != nil {
		return fmt.Errorf("reading the snapshot: %w", err)
	}
	if !bytes.Equal(stored, hash.Sum(nil)) {
		return fmt.Errorf("%w: its checksum does not match; choose another snapshot", errDamaged)
	}
	return file.Truncate(size)
}

func appendHash(file *os.File) error {
	hash := sha256.New()
	_, err := file.Seek(0, io.SeekStart)
	if err == nil {
		_, err = io.Copy(hash, file)
	}
	if err == nil {
		_, err = file.Write(hash.Sum(nil))
	}
	return err
}

func (t Target) edit(tx *bbolt.Tx) (snapshots.Record, error) {
	keys := tx.Bucket([]byte("key"))
	found, err := scan(keys, t.Prefix)
	if err != nil {
		return snapshots.Record{}, err
	}
	record, err := snapshots.RecordFormat().Decode(string(found[snapshots.RecordKey].latest.Value))
	if err := cmp.Or(err, t.check(record)); err != nil {
		return snapshots.Record{}, err
	}
	return record, errors.Join(SkipRevisions(tx, t.Now), found.edit(keys))
}

func (t Target) check(record snapshots.Record) error {
	switch {
	case record.Storage == "":
		return errors.New("the snapshot does not identify its cluster; choose a snapshot that k0smotron has taken")
	case t.Storage != "" && record.Storage != t.Storage:
		return errors.New("the snapshot belongs to another cluster, and restoring it would stop all workloads; choose a " +
			"snapshot of this cluster, or create a new Cluster with spec.restoreFrom")
	case record.Prefix != t.Prefix:
		return fmt.Errorf("the snapshot has the etcd prefix %.100q, but the API server uses %q and would serve an empty "+
			"cluster; choose a snapshot of a control plane on Machines with that prefix", record.Prefix, t.Prefix)
	}
	return nil
}

// SkipRevisions bumps and compacts the revision like etcdutl, because clients may have seen later revisions. The
// database must contain a key.
func SkipRevisions(tx *bbolt.Tx, now time.Time) error {
	keys := tx.Bucket([]byte("key"))
	last, _ := keys.Cursor().Last()
	before := binary.BigEndian.Uint64(last)
	//nolint:gosec // etcd revisions are non-negative int64 values.
	skipped := uint64(snapshots.RevisionsToSkip(int64(before), now))
	revision := make([]byte, 17) // The format is <main>_<sub>, 8 bytes each.
	binary.BigEndian.PutUint64(revision, before+skipped)
	revision[8] = '_'
	return errors.Join(keys.Put(revision, nil), tx.Bucket([]byte("meta")).Put([]byte("scheduledCompactRev"), revision))
}
