// SPDX-License-Identifier: Apache-2.0

// Package pki manages the certificates in <data-dir>/pki as k0s does. It reuses existing CAs, creates missing CAs, and
// reissues leaf certificates at every start.
package pki

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/utils/clock"

	shared "github.com/k0smotron/k0smotron/shared/pki"
)

// File modes in the PKI directory.
const (
	DirMode     fs.FileMode = 0o751
	EtcdDirMode fs.FileMode = 0o711
	CertMode    fs.FileMode = 0o644
	KeyMode     fs.FileMode = 0o640
	OwnerMode   fs.FileMode = 0o600
)

// Store is the directory with the certificates.
type Store struct {
	Dir   string
	Clock clock.PassiveClock
}

// Path returns the path of a file in the store.
func (s Store) Path(name string) string { return filepath.Join(s.Dir, filepath.FromSlash(name)) }

// CheckModes returns an error if a private key is not a regular file or is more permissive than KeyMode.
func (s Store) CheckModes() error {
	return filepath.WalkDir(s.Dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".key") {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return fmt.Errorf("reading %s: %w", path, err)
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s: a key must be a regular file, not %s", path, info.Mode())
		}
		if extraBits := info.Mode().Perm() &^ KeyMode; extraBits != 0 {
			return fmt.Errorf("%s: mode %04o is more permissive than %04o", path, info.Mode().Perm(), KeyMode)
		}
		return nil
	})
}

// EnsureAuthority reads a CA, or generates a new CA if its certificate or key is missing.
func (s Store) EnsureAuthority(purpose shared.Purpose) (shared.CA, error) {
	pair, err := s.ensurePair(purpose)
	if err != nil {
		return shared.CA{}, err
	}
	ca, err := shared.ParseCA(pair)
	if err != nil {
		return shared.CA{}, fmt.Errorf("%s: %w", purpose.Files().Cert, err)
	}
	return ca, nil
}

// EnsureServiceAccountKeys generates the ServiceAccount signing key pair unless it exists.
func (s Store) EnsureServiceAccountKeys(owner int) error {
	if _, err := s.ensurePair(shared.ServiceAccount); err != nil {
		return err
	}
	key := s.Path(shared.ServiceAccount.Files().Key)
	return errors.Join(os.Chmod(key, KeyMode), os.Chown(key, owner, -1))
}

func (s Store) ensurePair(purpose shared.Purpose) (shared.Pair, error) {
	files := purpose.Files()
	cert, certErr := os.ReadFile(s.Path(files.Cert))
	key, keyErr := os.ReadFile(s.Path(files.Key))
	if certErr == nil && keyErr == nil {
		return shared.Pair{Cert: cert, Key: key}, nil
	}
	if err := errors.Join(certErr, keyErr); !errors.Is(err, fs.ErrNotExist) {
		return shared.Pair{}, fmt.Errorf("reading %s: %w", files.Cert, err)
	}
	pair, err := s.issuer().Pair(purpose)
	if err != nil {
		return pair, err
	}
	return pair, errors.Join(s.write(files.Key, pair.Key, KeyMode), s.write(files.Cert, pair.Cert, CertMode))
}

func (s Store) issuer() shared.Issuer { return shared.Issuer{Clock: s.Clock, Random: rand.Reader} }

func (s Store) write(name string, data []byte, mode fs.FileMode) error {
	path := s.Path(name)
	partial := path + ".partial"
	if err := os.WriteFile(partial, data, mode); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return os.Rename(partial, path)
}
