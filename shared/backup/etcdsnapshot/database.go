// SPDX-License-Identifier: Apache-2.0

package etcdsnapshot

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// ErrNoCluster is returned for a database without Kubernetes data.
var ErrNoCluster = errors.New("the database contains no Kubernetes cluster; choose another snapshot or member")

// errFound stops an iteration early.
var errFound = errors.New("found")

// ViewKeys passes the revisions of an etcd database file to read, unless the file has none.
func ViewKeys(file string, read func(*bbolt.Bucket) error) error {
	database, err := bbolt.Open(file, modeFile, &bbolt.Options{ReadOnly: true, Timeout: time.Minute})
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer func() { _ = database.Close() }()
	return database.View(func(tx *bbolt.Tx) error {
		if keys := tx.Bucket([]byte("key")); keys != nil {
			return read(keys)
		}
		return nil
	})
}

// CheckCluster checks that an etcd database has a kube-system namespace with the UID storage. The scan is usually short,
// because that namespace is one of the first keys written.
func CheckCluster(path, storage string) error {
	namespaces := 0
	err := ViewKeys(path, func(keys *bbolt.Bucket) error {
		return keys.ForEach(func(_, value []byte) error {
			pair := mvccpb.KeyValue{}
			if err := pair.Unmarshal(value); err != nil {
				return fmt.Errorf("reading the database: %w", err)
			}
			// If the namespace is encrypted, the snapshots.Record provides the storage ID.
			if !bytes.HasSuffix(pair.Key, []byte("/namespaces/kube-system")) && string(pair.Key) != snapshots.RecordKey {
				return nil
			}
			if namespaces++; bytes.Contains(pair.Value, []byte(storage)) {
				return errFound
			}
			return nil
		})
	})
	switch {
	case errors.Is(err, errFound):
		return nil
	case err != nil:
		return err
	case namespaces == 0:
		return ErrNoCluster
	}
	return errors.New(
		"the snapshot belongs to another cluster, and restoring it would stop all workloads; choose a snapshot " +
			"of this cluster, or create a new hosted Cluster with spec.restoreFrom",
	)
}

// StorageVersion returns the etcd version whose format a database has, such as "3.6.0", or "" before etcd 3.6.
func StorageVersion(tx *bbolt.Tx) string {
	if meta := tx.Bucket([]byte("meta")); meta != nil {
		return string(meta.Get([]byte("storageVersion")))
	}
	return ""
}
