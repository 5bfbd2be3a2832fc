// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

func removeCommand(flags *pflag.FlagSet) func(context.Context) error {
	dir := flags.String("dir", "", "Directory to delete recursively.")
	return func(context.Context) error { return os.RemoveAll(*dir) }
}

func installDataCommand(flags *pflag.FlagSet) func(context.Context) error {
	from := flags.String("from", "", "Directory with the restored data.")
	to := flags.String("to", "", "Data directory of etcd, which does not exist yet.")
	storage := flags.String("storage", "", "Required UID of the kube-system namespace; empty accepts any UID.")
	snapshot := flags.String("snapshot", "", "Name of the source snapshot.")
	return func(context.Context) error {
		return RestoredData{From: *from, To: *to, Storage: *storage, Snapshot: *snapshot}.Install()
	}
}

// RestoredData is an etcd data directory that etcdutl has restored to a staging location.
type RestoredData struct {
	// From is the staging directory. To is the etcd data directory.
	From, To string
	// Storage is the storage ID that the data must have. If it is empty, any cluster's data is accepted.
	Storage string
	// Snapshot is the name of the source snapshot.
	Snapshot string
}

// Install moves the data to the etcd data directory. It rejects another cluster's data, which would make the kubelets stop
// all workloads. It is idempotent and never overwrites an existing data directory.
func (r RestoredData) Install() error {
	name := r.To + "-from"
	_, statErr := os.Stat(r.To)
	//nolint:gosec // The path comes from the pod template.
	if installed, err := os.ReadFile(name); err == nil && string(installed) == r.Snapshot && statErr == nil {
		return os.RemoveAll(r.From)
	}
	if !errors.Is(statErr, fs.ErrNotExist) {
		return errors.New("the volume already contains other data; delete its PersistentVolumeClaim to restart the restore")
	}
	if err := checkCluster(filepath.Join(r.From, "member", "snap", "db"), r.Storage); err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(name, []byte(r.Snapshot), modeFile), os.Rename(r.From, r.To)); err != nil {
		return fmt.Errorf("installing the restored data: %w", err)
	}
	return syncDir(filepath.Dir(r.To))
}

var (
	// errFound stops an iteration early.
	errFound     = errors.New("found")
	errNoCluster = errors.New("the database contains no Kubernetes cluster; choose another snapshot or member")
)

// checkCluster checks that an etcd database has a kube-system namespace with the UID storage. The scan is usually short,
// because that namespace is one of the first keys written.
func checkCluster(path, storage string) error {
	database, err := bbolt.Open(path, modeFile, &bbolt.Options{ReadOnly: true, Timeout: time.Minute})
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer func() { _ = database.Close() }()
	namespaces := 0
	err = database.View(func(tx *bbolt.Tx) error {
		keys := tx.Bucket([]byte("key"))
		if keys == nil {
			return nil
		}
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
		return errNoCluster
	}
	return errors.New(
		"the snapshot belongs to another cluster, and restoring it would stop all workloads; choose a snapshot " +
			"of this cluster, or create a new Cluster with spec.restoreFrom",
	)
}
