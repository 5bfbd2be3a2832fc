// SPDX-License-Identifier: Apache-2.0

// Package bucket keeps snapshots in a bucket of S3, Google Cloud or Azure, encrypted with a key of the user's. The rest of a backup
// and of a restore finds them in a folder of its pod, as if that were a volume.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"filippo.io/age"
	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

// suffix is that of encrypted files, as the tool `age` has it.
const suffix = ".age"

const (
	modeFolder = 0o755
	modeFile   = 0o600
)

// Store is a bucket with encrypted snapshots.
type Store struct {
	bucket *blob.Bucket
	// to encrypts, by decrypts: the keys that were used before, too.
	to age.Recipient
	by []age.Identity
}

// New takes a bucket and the keys for it, one a line, as age-keygen writes them. The first one encrypts.
func New(bucket *blob.Bucket, keys string) (*Store, error) {
	const wrong = "encryption-key must hold what age-keygen writes, a line that begins with AGE-SECRET-KEY-1"
	identities, err := age.ParseIdentities(strings.NewReader(strings.TrimSpace(keys)))
	if err != nil {
		return nil, errors.New(wrong) // The error may repeat the key.
	}
	store := &Store{bucket: bucket, by: identities}
	switch key := identities[0].(type) {
	case *age.X25519Identity:
		store.to = key.Recipient()
	case *age.HybridIdentity:
		store.to = key.Recipient()
	default:
		return nil, errors.New(wrong)
	}
	return store, nil
}

// Keep puts a snapshot into the bucket, and in its place in the folder what the bucket returns: so that is what is proven. Of those
// that were never proven one stays.
func (s *Store) Upload(ctx context.Context, folder, name string) error {
	files, err := s.files(ctx, path.Dir(name))
	if err != nil {
		return err
	}
	// Older ones would be lost with a key that was only replaced.
	if _, proven := snapshots.Sorted(files); len(proven) > 0 {
		_, closer, err := s.open(ctx, proven[len(proven)-1])
		if errors.Is(err, errOtherKey) {
			return fmt.Errorf("%w; is that lost, delete the old snapshots, or choose another prefix", err)
		}
		if err == nil {
			_ = closer.Close()
		}
	}
	if err := s.put(ctx, filepath.Join(folder, name), name); err != nil {
		return fmt.Errorf("putting the snapshot into the bucket: %w", err)
	}
	s.remove(ctx, snapshots.Failed(files))
	return s.Download(ctx, folder, name)
}

// put encrypts a file into the bucket. It appears there whole or not at all.
func (s *Store) put(ctx context.Context, from, name string) error {
	file, err := os.Open(from) //nolint:gosec // The pod's template names the folder.
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	object, err := s.bucket.NewWriter(ctx, name+suffix, &blob.WriterOptions{ContentType: "application/octet-stream"})
	if err != nil {
		return err
	}
	encrypted, err := age.Encrypt(object, s.to)
	if err == nil {
		_, err = io.Copy(encrypted, file)
		err = errors.Join(err, encrypted.Close())
	}
	if err != nil {
		giveUp() // Else what there is would appear when the writer is closed.
		return errors.Join(err, object.Close())
	}
	return object.Close()
}

var errOtherKey = errors.New("is encrypted with another key: add that one to encryption-key, on a line of its own")

// open decrypts a snapshot. What is wrong with the bytes is found when they are read.
func (s *Store) open(ctx context.Context, name string) (io.Reader, io.Closer, error) {
	object, err := s.bucket.NewReader(ctx, name+suffix, nil)
	if gcerrors.Code(err) == gcerrors.NotFound {
		return nil, nil, fmt.Errorf("there is no snapshot %s in the bucket", name)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("reading the bucket: %w", err)
	}
	decrypted, err := age.Decrypt(object, s.by...)
	if err == nil {
		return decrypted, object, nil
	}
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		err = fmt.Errorf("snapshot %s %w", name, errOtherKey)
	} else {
		err = fmt.Errorf("snapshot %s is damaged: %w", name, err)
	}
	return nil, nil, errors.Join(err, object.Close())
}

// Fetch brings a snapshot into the folder, in which it appears whole or not at all. The name may be that of the encrypted file.
func (s *Store) Download(ctx context.Context, folder, name string) error {
	decrypted, object, err := s.open(ctx, strings.TrimSuffix(name, suffix))
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }()
	to := filepath.Join(folder, name)
	if err := os.MkdirAll(filepath.Dir(to), modeFolder); err != nil {
		return fmt.Errorf("making room for the snapshot: %w", err)
	}
	//nolint:gosec // The pod's template names the folder.
	file, err := os.OpenFile(to+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, modeFile)
	if err != nil {
		return fmt.Errorf("making room for the snapshot: %w", err)
	}
	_, err = io.Copy(file, decrypted)
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("fetching snapshot %s, which may be damaged: %w", name, err)
	}
	return os.Rename(to+".part", to)
}

// Proven notes that a snapshot is proven, and deletes the oldest proven ones but keep.
func (s *Store) MarkVerified(ctx context.Context, name string, keep int) error {
	if there, err := s.bucket.Exists(ctx, name+suffix); err != nil || !there {
		return errors.Join(errors.New("the snapshot was deleted while it was proven"), err)
	}
	if err := s.bucket.WriteAll(ctx, name+snapshots.VerifiedSuffix, nil, nil); err != nil {
		return fmt.Errorf("noting that the snapshot is proven: %w", err)
	}
	files, err := s.files(ctx, path.Dir(name))
	if err != nil {
		return err
	}
	s.remove(ctx, snapshots.Expired(files, name, keep))
	return nil
}

// files lists what there is in a folder, under the names that it has before it is encrypted.
func (s *Store) files(ctx context.Context, folder string) ([]string, error) {
	var names []string
	objects, failed := s.bucket.List(&blob.ListOptions{Prefix: folder + "/"}).All(ctx)
	for object := range objects {
		names = append(names, strings.TrimSuffix(object.Key, suffix))
	}
	if err := failed(); err != nil {
		return nil, fmt.Errorf("reading the bucket: %w", err)
	}
	return names, nil
}

// remove deletes what is no longer needed. Some buckets keep everything for a time, and are no worse for it.
func (s *Store) remove(ctx context.Context, files []string) {
	for _, old := range files {
		for _, name := range []string{old + suffix, old + snapshots.VerifiedSuffix} {
			if err := s.bucket.Delete(ctx, name); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
				klog.FromContext(ctx).Info("An old snapshot stays", "snapshot", name, "problem", err.Error())
			}
		}
	}
}
