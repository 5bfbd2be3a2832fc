// SPDX-License-Identifier: Apache-2.0

// Package bucket stores snapshots in Amazon S3, Google Cloud Storage or Azure Blob Storage, encrypted with the user's age
// key. It stages them in a local directory, so the other backup and restore steps work the same way as with a volume.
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
	const invalidKey = "encryption-key must contain the output of age-keygen: a line that starts with AGE-SECRET-KEY-1"
	identities, err := age.ParseIdentities(strings.NewReader(strings.TrimSpace(keys)))
	if err != nil {
		return nil, errors.New(invalidKey) // The parser's error may contain the key.
	}
	store := &Store{bucket: bucket, identities: identities}
	switch key := identities[0].(type) {
	case *age.X25519Identity:
		store.recipient = key.Recipient()
	case *age.HybridIdentity:
		store.recipient = key.Recipient()
	default:
		return nil, errors.New(invalidKey)
	}
	return store, nil
}

// Upload stores a snapshot and then downloads it over the local file, so that verification covers the stored copy. It
// deletes all earlier unverified snapshots except the most recent one.
func (s *Store) Upload(ctx context.Context, dir, name string) error {
	files, err := s.files(ctx, path.Dir(name))
	if err != nil {
		return err
	}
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
	s.remove(ctx, snapshots.Failed(files))
	return s.Download(ctx, dir, name)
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

var errOtherKey = errors.New("is encrypted with another key; add that key to encryption-key on a separate line")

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
		err = fmt.Errorf("snapshot %s is damaged: %w", name, err)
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

// MarkVerified marks a snapshot as verified and deletes all but the newest keep verified snapshots.
func (s *Store) MarkVerified(ctx context.Context, name string, keep int) error {
	if exists, err := s.bucket.Exists(ctx, name+suffix); err != nil || !exists {
		return errors.Join(errors.New("the snapshot was deleted during verification"), err)
	}
	if err := s.bucket.WriteAll(ctx, name+snapshots.VerifiedSuffix, nil, nil); err != nil {
		return fmt.Errorf("marking the snapshot as verified: %w", err)
	}
	files, err := s.files(ctx, path.Dir(name))
	if err != nil {
		return err
	}
	s.remove(ctx, snapshots.Expired(files, name, keep))
	return nil
}

// files lists the objects in a directory, without the .age suffix.
func (s *Store) files(ctx context.Context, dir string) ([]string, error) {
	var names []string
	objects, listErr := s.bucket.List(&blob.ListOptions{Prefix: dir + "/"}).All(ctx)
	for object := range objects {
		names = append(names, strings.TrimSuffix(object.Key, suffix))
	}
	if err := listErr(); err != nil {
		return nil, fmt.Errorf("reading the bucket: %w", err)
	}
	return names, nil
}

// remove deletes snapshots and their markers. Failures are only logged, because a retention policy may forbid deletion.
func (s *Store) remove(ctx context.Context, files []string) {
	for _, old := range files {
		for _, name := range []string{old + suffix, old + snapshots.VerifiedSuffix} {
			if err := s.bucket.Delete(ctx, name); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
				klog.FromContext(ctx).Info("Failed to delete old snapshot", "snapshot", name, "err", err.Error())
			}
		}
	}
}
