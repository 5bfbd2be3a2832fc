// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"
	"go.etcd.io/bbolt"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/record"
)

func removeCommand(flags *pflag.FlagSet) func(context.Context) error {
	dir := flags.String("dir", "", "Directory to delete recursively.")
	return func(context.Context) error { return os.RemoveAll(*dir) }
}

func installDataCommand(flags *pflag.FlagSet) func(context.Context) error {
	r := RestoredData{}
	flags.StringVar(&r.Staging, "staging", "", "Directory that contains the restored data directory.")
	flags.StringVar(&r.To, "to", "", "Data directory of etcd, which does not exist yet.")
	flags.StringVar(&r.Storage, "storage", "", "Required UID of the kube-system namespace; empty accepts any UID.")
	flags.StringVar(&r.Snapshot, "snapshot", "", "Name of the source snapshot.")
	flags.StringVar(&r.EtcdImage, "etcd-image", "", "Image that will serve the data.")
	flags.BoolVar(&r.RevokeTokens, "revoke-tokens", false, "Remove all bootstrap tokens from the data.")
	command.Optional(flags, "revoke-tokens")
	flags.Int64Var(&r.Quota, "quota", 0, "Quota of etcd on this volume, in bytes.")
	return func(context.Context) error { return r.Install() }
}

// origin records the snapshot from which a volume was restored.
type origin struct {
	Snapshot string `json:"snapshot"`
}

// originFormat describes the file next to the data directory.
func originFormat() record.Format[origin] {
	return record.Format[origin]{Key: "restored-from.json", Version: 1}
}

// RestoredData is an etcd data directory that etcdutl has restored to a staging location.
type RestoredData struct {
	// To is the etcd data directory. Staging contains a directory with the same name, and any downloaded snapshot.
	Staging, To string
	// Storage is the storage ID that the data must have. If it is empty, any cluster's data is accepted.
	Storage string
	// Snapshot is the name of the source snapshot.
	Snapshot string
	// EtcdImage is the image that will serve the data.
	EtcdImage string
	// Quota is the size in bytes above which etcd would reject all writes.
	Quota int64
	// RevokeTokens removes the bootstrap tokens before any API server can accept them.
	RevokeTokens bool
}

// Install moves the data to the etcd data directory. It rejects another cluster's data, which would make the kubelets stop
// all workloads. It is idempotent and never overwrites an existing data directory.
func (r RestoredData) Install() error {
	marker := filepath.Join(filepath.Dir(r.To), originFormat().Key)
	if _, err := os.Stat(r.To); !errors.Is(err, fs.ErrNotExist) {
		text, readErr := os.ReadFile(marker) //nolint:gosec // The path comes from the pod template.
		installed, decodeErr := originFormat().Decode(string(text))
		if err == nil && readErr == nil && installed.Snapshot == r.Snapshot {
			return os.RemoveAll(r.Staging)
		}
		return cmp.Or(decodeErr,
			errors.New("the volume already contains other data; delete its PersistentVolumeClaim to restart the restore"))
	}
	from := filepath.Join(r.Staging, filepath.Base(r.To))
	database := filepath.Join(from, "member", "snap", "db")
	if err := cmp.Or(
		etcdsnapshot.CheckCluster(database, r.Storage),
		etcdsnapshot.ViewKeys(database, r.checkUsable),
	); err != nil {
		return err
	}
	if r.RevokeTokens {
		if err := revokeTokens(database); err != nil {
			return fmt.Errorf("revoking the join tokens: %w", err)
		}
	}
	text := originFormat().Encode(origin{Snapshot: r.Snapshot})
	if err := errors.Join(os.WriteFile(marker, []byte(text), modeFile), os.Rename(from, r.To)); err != nil {
		return fmt.Errorf("installing the restored data: %w", err)
	}
	return errors.Join(os.RemoveAll(r.Staging), etcdsnapshot.SyncDir(filepath.Dir(r.To)))
}

// checkUsable rejects data that etcd could not serve. etcdutl also restores the snapshots of later etcd versions.
func (r RestoredData) checkUsable(keys *bbolt.Bucket) error {
	return errors.Join(etcd.CheckData(etcdsnapshot.StorageVersion(keys.Tx()), r.EtcdImage), r.checkSize(keys))
}

// checkSize rejects data that would exceed the quota even after defragmentation. The API server could not start.
func (r RestoredData) checkSize(keys *bbolt.Bucket) error {
	size := keys.Tx().Size()
	if size <= r.Quota || int64(keys.Stats().LeafInuse) <= r.Quota {
		return nil
	}
	return fmt.Errorf("the snapshot has %d MiB, but the volume allows a database of %d MiB; set "+
		"spec.storage.etcd.persistence.size to at least %s", size>>20, r.Quota>>20, etcd.VolumeFor(size))
}

// errFound stops an iteration early.
var errFound = errors.New("found")
