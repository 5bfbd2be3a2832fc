// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// PartSuffix marks a partially written file.
const PartSuffix = ".part"

// partTTL is the time without a write after which a partial file counts as abandoned.
const partTTL = 15 * time.Minute

// RemoveUnverified deletes abandoned partial files and all unverified snapshots except the most recent one.
func RemoveUnverified(dir string, now time.Time) error {
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	failed := Failed(files)
	for _, file := range files {
		if filepath.Ext(file) != PartSuffix {
			continue
		}
		if info, err := os.Stat(file); err == nil && now.Sub(info.ModTime()) > partTTL {
			failed = append(failed, file)
		}
	}
	return errors.Join(err, remove("", failed))
}

// Volume is the path of a mounted volume. It implements [Store].
type Volume string

// List implements [Store].
func (v Volume) List(_ context.Context, dir string) (map[string]int64, error) {
	files := map[string]int64{}
	err := fs.WalkDir(os.DirFS(string(v)), dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			var info fs.FileInfo
			if info, err = entry.Info(); err == nil {
				files[name] = info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the volume: %w", err)
	}
	return files, nil
}

// Touch implements [Store].
func (v Volume) Touch(_ context.Context, name string) error {
	return os.WriteFile(filepath.Join(string(v), name), nil, 0o600)
}

// Remove implements [Store].
func (v Volume) Remove(_ context.Context, names []string) error { return remove(string(v), names) }

// Readable implements [Store].
func (v Volume) Readable(_ context.Context, name string) (bool, error) {
	file, err := os.OpenInRoot(string(v), name)
	if errors.Is(err, fs.ErrPermission) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("reading the volume: %w", err)
	}
	return true, file.Close()
}

func remove(root string, names []string) error {
	for _, old := range names {
		for _, file := range []string{old, old + VerifiedSuffix} {
			if err := os.Remove(filepath.Join(root, file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("deleting an old snapshot: %w", err)
			}
		}
	}
	return nil
}
