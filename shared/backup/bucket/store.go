// SPDX-License-Identifier: Apache-2.0

// Package bucket stores snapshots in Amazon S3, Google Cloud Storage or Azure Blob Storage, encrypted with the user's age
// key. It stages them in a local directory, so the other backup and restore steps work the same way as with a volume.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"
	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// suffix is the conventional extension of age-encrypted files.
const suffix = ".age"

const (
	modeDir  = 0o755
	modeFile = 0o600
)

// Store is a bucket with encrypted snapshots.
type Store struct {
	bucket *blob.Bucket
	// recipient encrypts new snapshots. identities includes previous keys, to decrypt older snapshots.
	recipient  age.Recipient
	identities []age.Identity
}

// New returns a Store. keys contains one age-keygen key per line; the first key is used for encryption. It returns an
// error if the keys cannot be parsed.
func New(bucket *blob.Bucket, keys string) (*Store, error) {
	parsed, err := snapshots.ParseAgeKeys(keys)
	if err != nil {
		return nil, err
	}
	return &Store{bucket: bucket, recipient: parsed.Recipient, identities: parsed.Identities}, nil
}

// Upload stores a snapshot and then downloads it over the local file, so that verification covers the stored copy. It
// deletes all earlier unverified snapshots except the most recent one.
func (s *Store) Upload(ctx context.Context, dir, name string) error {
	sizes, err := s.List(ctx, path.Dir(name))
	if err != nil {
		return err
	}
	files := slices.Collect(maps.Keys(sizes))
	// Fail if the user replaced the key instead of adding one, because older snapshots would be unreadable.
	if _, verified := snapshots.Sorted(files); len(verified) > 0 {
		_, closer, err := s.open(ctx, verified[len(verified)-1])
		if errors.Is(err, errOtherKey) {
			return fmt.Errorf("%w; if the key is lost, delete the old snapshots or choose another prefix", err)
		}
		if err == nil {
			_ = closer.Close()
		}
	}
	if err := s.put(ctx, filepath.Join(dir, name), name); err != nil {
		return fmt.Errorf("uploading the snapshot: %w", err)
	}
	return errors.Join(s.Remove(ctx, snapshots.Failed(files)), s.Download(ctx, dir, name))
}

// put encrypts a file and uploads it atomically.
func (s *Store) put(ctx context.Context, from, name string) error {
	file, err := os.Open(from) //nolint:gosec // The path comes from the pod template.
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	object, err := s.bucket.NewWriter(ctx, name+suffix, &blob.WriterOptions{ContentType: "application/octet-stream"})
	if err != nil {
		return err
	}
	encrypted, err := age.Encrypt(object, s.recipient)
	if err == nil {
		_, err = io.Copy(encrypted, file)
		err = errors.Join(err, encrypted.Close())
	}
	if err != nil {
		abort() // Otherwise Close would commit the partial object.
		return errors.Join(err, object.Close())
	}
	return object.Close()
}

var (
	errDamaged  = errors.New("is damaged")
	errOtherKey = errors.New("is encrypted with another key; add that key to encryption-key on a separate line")
)

// open returns a decrypting reader for a snapshot. A corrupted payload is detected only while reading.
func (s *Store) open(ctx context.Context, name string) (io.Reader, io.Closer, error) {
	object, err := s.bucket.NewReader(ctx, name+suffix, nil)
	if gcerrors.Code(err) == gcerrors.NotFound {
		return nil, nil, fmt.Errorf("snapshot %s does not exist in the bucket", name)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("reading the bucket: %w", err)
	}
	decrypted, err := age.Decrypt(object, s.identities...)
	if err == nil {
		return decrypted, object, nil
	}
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		err = fmt.Errorf("snapshot %s %w", name, errOtherKey)
	} else {
		err = fmt.Errorf("snapshot %s %w: %w", name, errDamaged, err)
	}
	return nil, nil, errors.Join(err, object.Close())
}

// Download decrypts a snapshot into dir atomically. name may include the .age suffix.
func (s *Store) Download(ctx context.Context, dir, name string) error {
	decrypted, object, err := s.open(ctx, strings.TrimSuffix(name, suffix))
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }()
	to := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(to), modeDir); err != nil {
		return fmt.Errorf("creating the snapshot directory: %w", err)
	}
	//nolint:gosec // The path comes from the pod template.
	file, err := os.OpenFile(to+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, modeFile)
	if err != nil {
		return fmt.Errorf("creating the snapshot file: %w", err)
	}
	_, err = io.Copy(file, decrypted)
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("downloading snapshot %s, which may be damaged: %w", name, err)
	}
	return os.Rename(to+".part", to)
}

// Touch implements [snapshots.Store].
func (s *Store) Touch(ctx context.Context, name string) error {
	return s.bucket.WriteAll(ctx, name, nil, nil)
}

// Readable implements [snapshots.Store]. It reads only the encryption header.
func (s *Store) Readable(ctx context.Context, name string) (bool, error) {
	_, object, err := s.open(ctx, name)
	if errors.Is(err, errOtherKey) || errors.Is(err, errDamaged) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, object.Close()
}

// List implements [snapshots.Store]. The names have no .age suffix.
func (s *Store) List(ctx context.Context, dir string) (map[string]int64, error) {
	files := map[string]int64{}
	objects, listErr := s.bucket.List(&blob.ListOptions{Prefix: dir + "/"}).All(ctx)
	for object := range objects {
		files[strings.TrimSuffix(object.Key, suffix)] = object.Size
	}
	if err := listErr(); err != nil {
		return nil, fmt.Errorf("reading the bucket: %w", err)
	}
	return files, nil
}

// Remove implements [snapshots.Store]. Failures are only logged, because a retention policy may forbid deletion.
func (s *Store) Remove(ctx context.Context, files []string) error {
	for _, old := range files {
		for _, name := range []string{old + suffix, old + snapshots.VerifiedSuffix} {
			if err := s.bucket.Delete(ctx, name); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
				klog.FromContext(ctx).Info("Failed to delete old snapshot", "snapshot", name, "err", err.Error())
			}
		}
	}
	return nil
}
