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
	return errors.Join(err, remove(failed))
}

// markVerified marks a snapshot as verified and deletes all but the newest keep verified snapshots.
func markVerified(path string, keep int) error {
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("the snapshot was deleted during verification: %w", err)
	}
	if err := os.WriteFile(path+snapshots.VerifiedSuffix, nil, modeFile); err != nil {
		return fmt.Errorf("marking the snapshot as verified: %w", err)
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
