// SPDX-License-Identifier: Apache-2.0

package bucket

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/k0smotron/k0smotron/shared/backup/prepare"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
)

// Staging describes the copy of a snapshot that a machine downloads.
type Staging struct {
	// Snapshot and Copy are names in the bucket. Dir is a local scratch directory.
	Snapshot, Copy, Dir string
	Key                 staged.Key
	Target              prepare.Target
}

// Stage checks and prepares a snapshot, stores the copy, and verifies that it can be downloaded without credentials.
func (s *Store) Stage(ctx context.Context, in Staging) (staged.Report, error) {
	if in.Key == "" {
		return staged.Report{}, errors.New(staged.EnvKey + " is empty")
	}
	if err := s.Download(ctx, in.Dir, in.Snapshot); err != nil {
		return staged.Report{}, err
	}
	record, err := prepare.Snapshot(filepath.Join(in.Dir, in.Snapshot), in.Target)
	if err == nil {
		record, err = record.OpenWith(s.identities)
	}
	if err != nil {
		return staged.Report{}, err
	}
	report := staged.Report{Record: record}
	if report.URL, err = s.bucket.SignedURL(ctx, in.Copy, &blob.SignedURLOptions{Expiry: staged.URLValidity}); err != nil {
		return staged.Report{}, fmt.Errorf("the bucket credentials must be able to sign a URL for the machine: %w", err)
	}
	if report.SHA256, err = s.putCopy(ctx, in); err != nil {
		return staged.Report{}, fmt.Errorf("uploading the copy for the machine: %w", err)
	}
	if err := checkDownload(ctx, report); err != nil {
		return staged.Report{}, fmt.Errorf(
			"downloading the copy through its signed URL: %w",
			errors.Join(err, s.Unstage(ctx, in.Copy)),
		)
	}
	return report, nil
}

// putCopy uploads the encrypted copy and returns its checksum.
func (s *Store) putCopy(ctx context.Context, in Staging) (string, error) {
	file, err := os.Open(filepath.Join(in.Dir, in.Snapshot))
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	var iv [aes.BlockSize]byte
	_, _ = rand.Read(iv[:]) // It never fails.
	hash := sha256.New()
	content := io.MultiReader(bytes.NewReader(iv[:]), cipher.StreamReader{S: in.Key.FileCipher(iv), R: file})
	err = s.bucket.Upload(
		ctx,
		in.Copy,
		io.TeeReader(content, hash),
		&blob.WriterOptions{ContentType: "application/octet-stream"},
	)
	return hex.EncodeToString(hash.Sum(nil)), err
}

func checkDownload(ctx context.Context, report staged.Report) error {
	return fetch(ctx, report.URL, func(content io.Reader) error {
		hash := sha256.New()
		_, err := io.Copy(hash, content)
		if err == nil && hex.EncodeToString(hash.Sum(nil)) != report.SHA256 {
			return errors.New("the response differs from the uploaded file")
		}
		return err
	})
}

// Unstage deletes a copy, if it exists.
func (s *Store) Unstage(ctx context.Context, name string) error {
	if err := s.bucket.Delete(ctx, name); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
		return fmt.Errorf("deleting %s: %w", name, err)
	}
	return nil
}
