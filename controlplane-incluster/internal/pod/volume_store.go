// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

// removeUnverified deletes abandoned partial files and all unverified snapshots except the most recent one.
func removeUnverified(dir string, now time.Time) error {
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	failed := snapshots.Failed(files)
	for _, file := range files {
		if filepath.Ext(file) != partSuffix {
			continue
		}
		if info, err := os.Stat(file); err == nil && now.Sub(info.ModTime()) > snapshotTimeout {
			failed = append(failed, file) // Its writer has timed out.
		}
	}
	return errors.Join(err, remove("", failed))
}

func listCommand(flags *pflag.FlagSet) func(context.Context) error {
	volume := flags.String("volume", "", "Directory that stores the snapshots.")
	dir := flags.String("dir", "", "Subdirectory to list.")
	report := flags.String("report", "", "File to which the listing is written for the manager.")
	return func(ctx context.Context) error {
		return snapshots.WriteListing(ctx, volumeStore(*volume), *dir, *report)
	}
}

func checkLatestCommand(flags *pflag.FlagSet) func(context.Context) error {
	volume := flags.String("volume", "", "Directory that stores the snapshots.")
	dir := flags.String("dir", "", "Subdirectory to search for newer snapshots.")
	name := flags.String("snapshot", "", "Snapshot that is about to be restored.")
	return func(ctx context.Context) error { return snapshots.CheckLatest(ctx, volumeStore(*volume), *dir, *name) }
}

// volumeStore is the path of a mounted volume. It implements [snapshots.Store].
type volumeStore string

func (v volumeStore) List(_ context.Context, dir string) (map[string]int64, error) {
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

func (v volumeStore) Touch(_ context.Context, name string) error {
	return os.WriteFile(filepath.Join(string(v), name), nil, modeFile)
}

func (v volumeStore) Remove(_ context.Context, names []string) error { return remove(string(v), names) }

func (v volumeStore) Readable(_ context.Context, name string) (bool, error) {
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
		for _, file := range []string{old, old + snapshots.VerifiedSuffix} {
			if err := os.Remove(filepath.Join(root, file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("deleting an old snapshot: %w", err)
			}
		}
	}
	return nil
}
