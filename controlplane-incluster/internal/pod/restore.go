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

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

func removeCommand(flags *pflag.FlagSet) func(context.Context) error {
	folder := flags.String("dir", "", "Folder that is removed with all that is in it.")
	return func(context.Context) error { return os.RemoveAll(*folder) }
}

func restoredCommand(flags *pflag.FlagSet) func(context.Context) error {
	from := flags.String("from", "", "Folder with restored data.")
	to := flags.String("to", "", "Data directory of etcd, which does not exist yet.")
	storage := flags.String("storage", "", "UID of the namespace kube-system that the data must have; empty: any.")
	snapshot := flags.String("snapshot", "", "Name of the snapshot that they come from.")
	return func(context.Context) error {
		return RestoredData{From: *from, To: *to, Storage: *storage, Snapshot: *snapshot}.Install()
	}
}

// Restored are data of etcd that were restored.
type RestoredData struct {
	// From is the folder with them, To the data directory of etcd.
	From, To string
	// Storage identifies the data that the cluster must have; empty: any.
	Storage string
	// Snapshot is the name of the one that they come from.
	Snapshot string
}

// Place lets etcd find them if they are those of the cluster: machines that find no pods of theirs stop them. It can be repeated, and
// then leaves alone what etcd may have written since.
func (r RestoredData) Install() error {
	name := r.To + "-from"
	_, missing := os.Stat(r.To)
	//nolint:gosec // The pod's template names the folder.
	if placed, err := os.ReadFile(name); err == nil && string(placed) == r.Snapshot && missing == nil {
		return os.RemoveAll(r.From)
	}
	if !errors.Is(missing, fs.ErrNotExist) {
		return errors.New("the volume holds other data already: delete its PersistentVolumeClaim to begin again")
	}
	if err := checkCluster(filepath.Join(r.From, "member", "snap", "db"), r.Storage); err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(name, []byte(r.Snapshot), modeFile), os.Rename(r.From, r.To)); err != nil {
		return fmt.Errorf("putting the restored data in their place: %w", err)
	}
	return sync(filepath.Dir(r.To))
}

var (
	// errFound ends a search.
	errFound     = errors.New("found")
	errNoCluster = errors.New("the database holds no Kubernetes cluster: name another one")
)

// checkCluster looks for the namespace kube-system in a database of etcd: it is among the first things that were written.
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
			// Where the namespace is encrypted, the record that comes with our snapshots tells.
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
		"the snapshot is that of another cluster, and the machines of this one would stop all that runs on them: name one " +
			"of this cluster, or begin a new Cluster from it with spec.restoreFrom",
	)
}
