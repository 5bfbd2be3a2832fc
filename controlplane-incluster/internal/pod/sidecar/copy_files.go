// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/components"
)

// These modes match the modes that k0s uses for its own files.
const (
	modeTop  fs.FileMode = 0o755
	modePKI  fs.FileMode = 0o751
	modeKey  fs.FileMode = 0o640 // kube-apiserver runs with root's group
	modeCert fs.FileMode = 0o644
	modeYAML fs.FileMode = 0o600

	// partSuffix marks a partially written file.
	partSuffix = ".part"
)

func copyFilesCommand(flags *pflag.FlagSet) func(context.Context) error {
	from := flags.String("from", "", "Source directory.")
	to := flags.String("to", "", "Destination directory.")
	manifests := flags.StringSlice("hold-manifests", nil, "Manifest directories that k0s must not apply while empty.")
	return func(context.Context) error {
		if err := CopyFiles(*from, *to); err != nil {
			return err
		}
		if err := components.Link(*to); err != nil {
			return err
		}
		return holdManifests(filepath.Join(*to, "manifests"), *manifests)
	}
}

// CopyFiles copies a directory tree and fills in the SAN of this pod. It is idempotent, and returns an error if
// the source is empty.
//
// k0s sets the owners and modes of its keys at every start, which is not possible on a Secret volume. Each file is written
// under a temporary name and then renamed. That is atomic, and works even if k0s has changed the old file's owner.
func CopyFiles(from, to string) error {
	if err := ensureDir(to, modeTop); err != nil {
		return err
	}
	source, err := os.OpenRoot(from)
	if err != nil {
		return fmt.Errorf("opening %s: %w", from, err)
	}
	defer func() { _ = source.Close() }()
	names, err := filesIn(source.FS(), ".")
	if err != nil {
		return fmt.Errorf("listing %s: %w", from, err)
	}
	if len(names) == 0 {
		return fmt.Errorf("no files to copy in %s", from)
	}
	for _, name := range names {
		content, err := source.ReadFile(name)
		if err != nil {
			return fmt.Errorf("reading %s: %w", name, err)
		}
		if uid := os.Getenv(instance.EnvPodUID); uid != "" {
			content = bytes.ReplaceAll(content, []byte(instance.PodSANPlaceholder), []byte(instance.PodSAN(uid)))
		}
		if err := writeAtomically(filepath.Join(to, name), content, modeOf(name)); err != nil {
			return fmt.Errorf("copying %s: %w", name, err)
		}
	}
	return nil
}

// filesIn lists the files of a Secret volume, skipping the kubelet's hidden ".." directories that the files link to.
func filesIn(volume fs.FS, dir string) ([]string, error) {
	entries, err := fs.ReadDir(volume, dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "..") {
			continue
		}
		name := filepath.Join(dir, entry.Name())
		info, err := fs.Stat(volume, name)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			names = append(names, name)
			continue
		}
		below, err := filesIn(volume, name)
		if err != nil {
			return nil, err
		}
		names = append(names, below...)
	}
	return names, nil
}

func modeOf(name string) fs.FileMode {
	switch {
	case strings.HasSuffix(name, ".key"):
		return modeKey
	case strings.HasSuffix(name, ".crt"), strings.HasSuffix(name, ".pub"), strings.HasSuffix(name, ".conf"):
		return modeCert
	default:
		return modeYAML
	}
}

func writeAtomically(path string, content []byte, mode fs.FileMode) error {
	if err := ensureDir(filepath.Dir(path), modePKI); err != nil {
		return err
	}
	part := path + partSuffix
	if err := os.Remove(part); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := write(part, content, mode); err != nil {
		return err
	}
	return os.Rename(part, path) // No fsync is needed: the init container runs again after a power failure.
}

// write creates a file that only its owner can read until the final mode is set.
func write(path string, content []byte, mode fs.FileMode) error {
	//nolint:gosec // The path comes from the pod template.
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, writeErr := file.Write(content)
	return errors.Join(writeErr, file.Chmod(mode), file.Close())
}

// ensureDir creates a directory and its parents. An existing directory keeps its mode, which k0s sets at every start.
func ensureDir(path string, mode fs.FileMode) error {
	err := os.Mkdir(path, mode)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = errors.Join(ensureDir(filepath.Dir(path), modeTop), os.Mkdir(path, mode))
	}
	if err != nil {
		return err
	}
	return os.Chmod(path, mode) // Override the umask.
}
