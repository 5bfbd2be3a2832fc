// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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

// SealedVolume is a [Volume] whose snapshots can require an age key. The marker of such a snapshot contains the ID of
// the key, so that a check detects a lost key without reading the snapshot.
type SealedVolume struct {
	Volume

	// Required is the key of the snapshot that is being marked, or "". Available are the user's keys.
	Required  string
	Available []string
}

// Touch implements [Store].
func (v SealedVolume) Touch(_ context.Context, name string) error {
	//nolint:gosec // The ID is public, and a check can run as another user.
	return os.WriteFile(filepath.Join(string(v.Volume), name), []byte(v.Required), 0o644)
}

// Readable implements [Store].
func (v SealedVolume) Readable(ctx context.Context, name string) (bool, error) {
	if readable, err := v.Volume.Readable(ctx, name); !readable || err != nil {
		return false, err
	}
	required, err := fs.ReadFile(os.DirFS(string(v.Volume)), name+VerifiedSuffix)
	if err != nil {
		return false, fmt.Errorf("reading the volume: %w", err)
	}
	return len(required) == 0 || slices.Contains(v.Available, string(required)), nil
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
