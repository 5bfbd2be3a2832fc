// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

// removeUnproven makes room for the next snapshot.
func removeUnproven(dir string, now time.Time) error {
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	failed := snapshots.Failed(files)
	for _, file := range files {
		if filepath.Ext(file) != partSuffix {
			continue
		}
		if info, err := os.Stat(file); err == nil && now.Sub(info.ModTime()) > snapshotTime {
			failed = append(failed, file) // Nobody writes it any more.
		}
	}
	return errors.Join(err, remove(failed))
}

// markProven notes that a snapshot is proven, and deletes the oldest proven ones but keep.
func markProven(path string, keep int) error {
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("the snapshot was deleted while it was proven: %w", err)
	}
	if err := os.WriteFile(path+snapshots.VerifiedSuffix, nil, modeFile); err != nil {
		return fmt.Errorf("noting that the snapshot is proven: %w", err)
	}
	files, err := filepath.Glob(filepath.Join(filepath.Dir(path), "*"))
	return errors.Join(err, remove(snapshots.Expired(files, path, keep)))
}

func remove(files []string) error {
	for _, old := range files {
		for _, file := range []string{old, old + snapshots.VerifiedSuffix} {
			if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("deleting an old snapshot: %w", err)
			}
		}
	}
	return nil
}
