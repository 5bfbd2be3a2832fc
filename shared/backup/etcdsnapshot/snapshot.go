// SPDX-License-Identifier: Apache-2.0

// Package etcdsnapshot takes and inspects etcd snapshots in the containers of backup and restore Jobs.
package etcdsnapshot

import (
	"context"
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
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
)

// File is a symlink in the work directory that points the restore container to the new snapshot.
const File = "snapshot.db"

const (
	// snapshotTimeout limits the transfer of a snapshot from etcd.
	snapshotTimeout   = 15 * time.Minute
	modeDir, modeFile = 0o755, 0o600
)

// Snapshotter takes snapshots of a cluster.
type Snapshotter struct {
	// PKI is the directory with the cluster's CAs. Storage is the storage ID. Prefix is the etcd key prefix.
	PKI, Storage, Prefix string
	// Volume is the directory that stores all snapshots. Dir is this cluster's subdirectory.
	Volume, Dir string
	// Work is the scratch directory shared with the verification containers.
	Work string
	// Report is the file that receives the [snapshots.Info].
	Report string
	// Label is the text of the [snapshots.Label].
	Label string
	// AgeKeys seal the record if PKI also contains encryption keys.
	AgeKeys string
	// AlwaysSeal encrypts the CAs in the record even if the cluster has no encryption keys.
	AlwaysSeal bool
	// Clock provides the timestamp in snapshot names.
	Clock clock.PassiveClock
}

// AddFlags registers the flags that both providers use.
func (s *Snapshotter) AddFlags(flags *pflag.FlagSet) {
	s.AgeKeys = os.Getenv(snapshots.EnvEncryptionKey)
	flags.StringVar(&s.PKI, "pki", "", "Directory with the cluster's CAs.")
	flags.StringVar(&s.Prefix, "prefix", "", "Key prefix of the cluster in etcd.")
	flags.StringVar(&s.Volume, "volume", "", "Directory that stores the snapshots.")
	flags.StringVar(&s.Dir, "dir", "", "Subdirectory for this cluster's snapshots.")
	flags.StringVar(&s.Label, "label", "", "End of the name of the snapshot.")
	command.Optional(flags, "label")
	flags.StringVar(&s.Work, "work", "", "Scratch directory shared with the verification containers.")
	flags.StringVar(&s.Report, "report", "", "File to which the snapshot metadata is written for the manager.")
}

// Take saves a snapshot that includes the cluster's [snapshots.Record]. The file is created atomically.
func (s *Snapshotter) Take(ctx context.Context, config clientv3.Config) error {
	info, err := s.prepare(ctx, config)
	if err != nil {
		return err
	}
	dir := filepath.Join(s.Volume, s.Dir)
	if err := errors.Join(os.MkdirAll(dir, modeDir), snapshots.RemoveUnverified(dir, s.Clock.Now())); err != nil {
		return fmt.Errorf("preparing the snapshot directory: %w", err)
	}
	info.Name = filepath.Join(s.Dir, snapshots.WithLabel(snapshots.Name(s.Clock.Now(), info.Revision), s.Label))
	if info.Size, err = s.save(ctx, config, filepath.Join(s.Volume, info.Name)); err != nil {
		return err
	}
	return errors.Join(info.Write(s.Work), info.Report(s.Report))
}

// save streams the snapshot to local disk and then copies it to path. The backup volume may be slow, and etcd cannot be
// defragmented while it streams a snapshot. Verification reads the copy.
func (s *Snapshotter) save(ctx context.Context, config clientv3.Config, path string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	local, link := filepath.Join(s.Work, "sent.db"), filepath.Join(s.Work, File)
	if _, err := snapshot.SaveWithVersion(ctx, zap.NewNop(), config, local); err != nil {
		return 0, fmt.Errorf("taking a snapshot: %w", err)
	}
	size, err := copyAtomically(local, path)
	if err != nil {
		return 0, fmt.Errorf("storing the snapshot: %w", err)
	}
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	return size, errors.Join(os.Remove(local), os.Symlink(path, link))
}

// copyAtomically copies a file through a temporary name and returns its size in bytes.
func copyAtomically(from, to string) (int64, error) {
	source, err := os.Open(from) //nolint:gosec // This process created the file.
	if err != nil {
		return 0, err
	}
	defer func() { _ = source.Close() }()
	part := to + snapshots.PartSuffix
	//nolint:gosec // The path comes from the pod template.
	file, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, modeFile)
	if err != nil {
		return 0, err
	}
	size, err := io.Copy(file, source)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return 0, errors.Join(err, os.Remove(part))
	}
	return size, errors.Join(os.Rename(part, to), SyncDir(filepath.Dir(to)))
}

// prepare writes the cluster's record to etcd and counts the keys.
func (s *Snapshotter) prepare(ctx context.Context, config clientv3.Config) (snapshots.Info, error) {
	client, err := clientv3.New(config)
	if err != nil {
		return snapshots.Info{}, fmt.Errorf("connecting to etcd: %w", err)
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	text, err := s.storeRecord(ctx, client)
	if err != nil {
		return snapshots.Info{}, fmt.Errorf("storing the cluster record in etcd: %w", err)
	}
	info, err := count(ctx, client, 0)
	info.RecordHash = hashOf(text)
	cluster, decodeErr := snapshots.RecordFormat().Decode(text)
	if len(cluster.Sealed) > 0 {
		info.AgeKeyID = snapshots.AgeKeyIDs(s.AgeKeys)[0] // The record was sealed with the first key.
	}
	return info, errors.Join(err, decodeErr)
}

// storeRecord returns the text in etcd. It does not rewrite an unchanged record, because a full database rejects writes.
func (s *Snapshotter) storeRecord(ctx context.Context, client clientv3.KV) (string, error) {
	found, err := client.Get(ctx, snapshots.RecordKey)
	if err != nil {
		return "", err
	}
	before := ""
	for _, pair := range found.Kvs {
		before = string(pair.Value)
	}
	stored, err := snapshots.RecordFormat().Decode(before)
	if err := record.IgnoreMalformed(err); err != nil {
		return "", err
	}
	cluster, err := s.newRecord(stored)
	text := snapshots.RecordFormat().Encode(cluster)
	if err == nil && text != before {
		_, err = client.Put(ctx, snapshots.RecordKey, text)
	}
	return text, err
}

func (s *Snapshotter) newRecord(stored snapshots.Record) (_ snapshots.Record, err error) {
	cluster := snapshots.Record{Storage: s.Storage, Prefix: s.Prefix, Pairs: map[pki.Purpose]pki.Pair{}}
	for _, purpose := range pki.Purposes() {
		if purpose == pki.EtcdCA {
			continue
		}
		if cluster.Pairs[purpose], err = ReadPair(s.PKI, purpose); err != nil {
			return snapshots.Record{}, err
		}
	}
	return s.seal(cluster, stored)
}

// count counts all keys at a revision. Revision 0 is the latest.
func count(ctx context.Context, client clientv3.KV, revision int64) (snapshots.Info, error) {
	all, err := client.Get(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly(), clientv3.WithRev(revision))
	if err != nil {
		return snapshots.Info{}, fmt.Errorf("counting etcd keys: %w", err)
	}
	return snapshots.Info{Revision: all.Header.Revision, Keys: all.Count}, nil
}

// ReadPair reads a key pair from a directory with the layout of k0s.
func ReadPair(dir string, purpose pki.Purpose) (pki.Pair, error) {
	files := purpose.Files()
	cert, certErr := os.ReadFile(filepath.Join(dir, files.Cert)) //nolint:gosec // The path comes from the pod template.
	key, keyErr := os.ReadFile(filepath.Join(dir, files.Key))    //nolint:gosec // As above.
	if err := errors.Join(certErr, keyErr); err != nil {
		return pki.Pair{}, fmt.Errorf("reading key pair %q: %w", purpose, err)
	}
	// The files may be a mounted CA Secret with a chain.
	return pki.PairOf(purpose, &corev1.Secret{Data: map[string][]byte{pki.CertKey: cert, pki.PrivateKeyKey: key}}), nil
}

// SyncDir flushes a directory's entries to disk.
func SyncDir(path string) error {
	dir, err := os.Open(path) //nolint:gosec // The path comes from the pod template.
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// CheckKeyCount compares the number of keys in a restored etcd with the number recorded when the snapshot was taken.
func CheckKeyCount(ctx context.Context, restored clientv3.KV, info snapshots.Info) error {
	found, err := count(ctx, restored, info.Revision)
	if err == nil && found.Keys != info.Keys {
		err = fmt.Errorf("the snapshot has %d keys at revision %d, expected %d", found.Keys, info.Revision, info.Keys)
	}
	return err
}
