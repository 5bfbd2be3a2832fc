// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// fileSnapshot leads the proof to the snapshot that was taken.
const fileSnapshot = "snapshot.db"

const (
	// snapshotTime bounds how long etcd sends one.
	snapshotTime = 15 * time.Minute
)

func snapshotCommand(flags *pflag.FlagSet) func(context.Context) error {
	s := Snapshotter{Clock: clock.RealClock{}}
	flags.StringVar(&s.Endpoint, "endpoint", "", "URL of etcd.")
	flags.StringVar(&s.Certificates, "certificates", "", "Folder with a certificate for it.")
	flags.StringVar(&s.PKI, "pki", "", "Folder with the CAs of the cluster.")
	flags.StringVar(&s.Storage, "storage", "", "File that names the storage of the cluster.")
	flags.StringVar(&s.Prefix, "prefix", "", "What the keys of the cluster begin with.")
	flags.StringVar(&s.Volume, "volume", "", "Folder that keeps snapshots.")
	flags.StringVar(&s.Dir, "dir", "", "Folder in it for those of this cluster.")
	flags.StringVar(&s.Work, "work", "", "Folder for the proof that follows.")
	report := flags.String("report", "", "File that tells the manager what was taken.")
	return func(ctx context.Context) error {
		taken, err := s.Take(ctx)
		if err != nil {
			return err
		}
		return writeJSON(*report, taken)
	}
}

// Snapshotter takes snapshots of a cluster.
type Snapshotter struct {
	// Endpoint is where etcd answers, Certificates the folder with a certificate for it.
	Endpoint, Certificates string
	// PKI is the folder with the CAs of the cluster, Storage the file that names its storage, Prefix what its keys begin with.
	PKI, Storage, Prefix string
	// Volume keeps snapshots, in a Folder for each cluster.
	Volume, Dir string
	// Work is where the proof finds what it needs.
	Work string
	// Clock names the snapshots.
	Clock clock.PassiveClock
}

// Take takes a snapshot that holds all that a restore needs. It appears whole or not at all.
func (s *Snapshotter) Take(ctx context.Context) (snapshots.Info, error) {
	config, err := sidecar.EtcdConfig(s.Endpoint, s.Certificates)
	if err != nil {
		return snapshots.Info{}, err
	}
	taken, err := s.prepare(ctx, config)
	if err != nil {
		return snapshots.Info{}, err
	}
	dir := filepath.Join(s.Volume, s.Dir)
	if err := errors.Join(os.MkdirAll(dir, modeFolder), removeUnproven(dir, s.Clock.Now())); err != nil {
		return snapshots.Info{}, fmt.Errorf("making room for a snapshot: %w", err)
	}
	taken.Name = filepath.Join(s.Dir, snapshots.Name(s.Clock.Now(), taken.Revision))
	if taken.Size, err = s.save(ctx, config, filepath.Join(s.Volume, taken.Name)); err != nil {
		return snapshots.Info{}, err
	}
	return taken, taken.Write(s.Work)
}

// save takes the snapshot beside etcd and then copies it: as long as etcd sends one, it cannot be defragmented, and the volume that
// keeps them may be slow. What the proof reads is the copy.
func (s *Snapshotter) save(ctx context.Context, config clientv3.Config, path string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTime)
	defer cancel()
	local, link := filepath.Join(s.Work, "sent.db"), filepath.Join(s.Work, fileSnapshot)
	if _, err := snapshot.SaveWithVersion(ctx, zap.NewNop(), config, local); err != nil {
		return 0, fmt.Errorf("taking a snapshot: %w", err)
	}
	size, err := copyWhole(local, path)
	if err != nil {
		return 0, fmt.Errorf("keeping the snapshot: %w", err)
	}
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	return size, errors.Join(os.Remove(local), os.Symlink(path, link))
}

// copyWhole copies a file so that it appears whole or not at all.
func copyWhole(from, to string) (int64, error) {
	source, err := os.Open(from) //nolint:gosec // Our own file.
	if err != nil {
		return 0, err
	}
	defer func() { _ = source.Close() }()
	part := to + partSuffix
	//nolint:gosec // The pod's template names the folder.
	file, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, modeFile)
	if err != nil {
		return 0, err
	}
	size, err := io.Copy(file, source)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return 0, errors.Join(err, os.Remove(part))
	}
	return size, errors.Join(os.Rename(part, to), sync(filepath.Dir(to)))
}

// prepare puts what a restore needs among the data, and counts them.
func (s *Snapshotter) prepare(ctx context.Context, config clientv3.Config) (snapshots.Info, error) {
	client, err := clientv3.New(config)
	if err != nil {
		return snapshots.Info{}, fmt.Errorf("connecting to etcd: %w", err)
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := s.record(ctx, client); err != nil {
		return snapshots.Info{}, err
	}
	return count(ctx, client, 0)
}

func (s *Snapshotter) record(ctx context.Context, client clientv3.KV) error {
	record := snapshots.Record{Prefix: s.Prefix, Pairs: map[pki.Purpose]pki.Pair{}}
	var err error
	if record.Storage, err = sidecar.StorageID(s.Storage); err != nil {
		return err
	}
	for _, purpose := range pki.Purposes() {
		if purpose == pki.EtcdCA {
			continue
		}
		if record.Pairs[purpose], err = readPair(s.PKI, purpose); err != nil {
			return err
		}
	}
	text, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("writing the record of the cluster: %w", err)
	}
	stored, err := client.Get(ctx, snapshots.RecordKey)
	if err == nil && (len(stored.Kvs) == 0 || !bytes.Equal(stored.Kvs[0].Value, text)) {
		_, err = client.Put(ctx, snapshots.RecordKey, string(text))
	}
	if err != nil {
		return fmt.Errorf("keeping the record of the cluster in etcd: %w", err)
	}
	return nil
}

// count counts all keys as they were at a revision; 0 is the newest.
func count(ctx context.Context, client clientv3.KV, revision int64) (snapshots.Info, error) {
	all, err := client.Get(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly(), clientv3.WithRev(revision))
	if err != nil {
		return snapshots.Info{}, fmt.Errorf("counting what is in etcd: %w", err)
	}
	return snapshots.Info{Revision: all.Header.Revision, Keys: all.Count}, nil
}

func writeJSON(path string, content any) error {
	text, err := json.Marshal(content)
	if err == nil {
		err = os.WriteFile(path, text, modeFile)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}
