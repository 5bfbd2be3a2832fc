// SPDX-License-Identifier: Apache-2.0

// Package archive converts a `k0s backup` archive to an etcd snapshot with a [snapshots.Record].
package archive

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.etcd.io/bbolt"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/backup/prepare"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// maxFileSize limits the files that are read into memory, in bytes.
const maxFileSize = 2 << 20

// Command runs [Convert].
func Command(flags *pflag.FlagSet) func(context.Context) error {
	from := flags.String("archive", "", "Archive from `k0s backup`.")
	to := flags.String("to", "", "Snapshot file to create.")
	image := flags.String("etcd-image", "", "Image of the etcd that will serve the snapshot.")
	quota := flags.Int64("quota", 0, "Quota of that etcd, in bytes.")
	return func(context.Context) error { return Convert(*from, *to, *image, *quota) }
}

// Convert writes the snapshot in the archive from to the file to, unless it exceeds quota bytes. After an error, that
// file is unusable.
func Convert(from, to, etcdImage string, quota int64) error {
	a := &archive{snapshot: to, quota: quota, pairs: map[pki.Purpose]pki.Pair{}}
	if err := a.extract(from); err != nil {
		return fmt.Errorf("reading the k0s backup archive: %w", err)
	}
	if err := a.checkComplete(); err != nil {
		return err
	}
	return prepare.Edit(to, func(tx *bbolt.Tx) error { return a.edit(tx, etcdImage) })
}

// archive contains the extracted files. No path from the archive is ever used for writing.
type archive struct {
	snapshot    string
	quota       int64
	hasSnapshot bool
	pairs       map[pki.Purpose]pki.Pair
	config      map[string]any
}

func purposes() []pki.Purpose {
	return slices.DeleteFunc(pki.Purposes(), func(purpose pki.Purpose) bool { return purpose == pki.EtcdCA })
}

func (a *archive) extract(name string) error {
	file, err := os.Open(name) //nolint:gosec // The path comes from the pod template.
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	stream, err := gzip.NewReader(file)
	entries := tar.NewReader(stream)
	for err == nil {
		var header *tar.Header
		if header, err = entries.Next(); err == nil && header.Typeflag == tar.TypeReg {
			err = a.add(path.Clean(header.Name), header.Size, entries)
		}
	}
	if errors.Is(err, io.EOF) && stream != nil {
		_, err = io.Copy(io.Discard, io.LimitReader(stream, maxFileSize)) // gzip verifies its checksum at the end.
	}
	return err
}

func (a *archive) add(name string, size int64, content io.Reader) error {
	if name == "etcd-snapshot.db" {
		return a.addSnapshot(size, content)
	}
	if size > maxFileSize {
		return nil
	}
	text, err := io.ReadAll(content)
	for _, purpose := range purposes() {
		pair := a.pairs[purpose]
		switch name {
		case "pki/" + purpose.Files().Cert:
			pair.Cert = text
		case "pki/" + purpose.Files().Key:
			pair.Key = text
		}
		a.pairs[purpose] = pair
	}
	// The configuration file keeps its name, and is the only other file at the top level.
	var config map[string]any
	if strings.Contains(name, "/") || limits.CheckYAML(text) != nil || yaml.Unmarshal(text, &config) != nil {
		return err
	}
	if a.config != nil {
		return fmt.Errorf("%.100q is a second configuration file; keep only one at the top level", name)
	}
	a.config = map[string]any{"spec": config["spec"]}
	return err
}

func (a *archive) addSnapshot(size int64, content io.Reader) error {
	if a.hasSnapshot {
		return errors.New("it has a second etcd-snapshot.db; run k0s backup again")
	}
	if size > a.quota {
		return fmt.Errorf("its snapshot has %d MiB, but the etcd quota is %d MiB; increase "+
			"spec.storage.etcd.persistence.size, or defragment the source and run k0s backup again", size>>20, a.quota>>20)
	}
	a.hasSnapshot = true
	return save(a.snapshot, content)
}

func save(name string, content io.Reader) error {
	if err := os.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600) //nolint:gosec // As in extract.
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

func (a *archive) checkComplete() error {
	if !a.hasSnapshot {
		return errors.New("the archive has no etcd-snapshot.db; only clusters whose etcd is managed by k0s can be imported")
	}
	if a.config == nil {
		return errors.New("the archive has no valid k0s configuration; add the source's file to its top level")
	}
	for _, purpose := range purposes() {
		if pair, files := a.pairs[purpose], purpose.Files(); len(pair.Cert) == 0 || len(pair.Key) == 0 {
			return fmt.Errorf("the archive lacks pki/%s or pki/%s; run k0s backup on a controller that has both",
				files.Cert, files.Key)
		}
	}
	return nil
}
