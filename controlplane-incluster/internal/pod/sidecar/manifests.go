// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/clock"
)

// holdFile is an unreadable manifest that prevents k0s from applying or pruning its directory.
//
// k0s applies each manifest directory a second after the API server starts, and prunes resources that are missing from it.
// In a new pod, k0s has not written its own manifests by then, so it would delete kube-proxy, CoreDNS or the CNI and might
// never recreate them (https://github.com/k0sproject/k0s/issues/8214).
const holdFile = "not-written-yet.yaml"

// manifestsSettleTime is the longest gap between k0s's writes to one directory. It is also the polling interval.
const manifestsSettleTime = time.Second

// holdManifests adds a holdFile to each directory that contains no manifests yet.
func holdManifests(manifests string, dirs []string) error {
	if err := ensureDir(manifests, modeTop); err != nil {
		return err
	}
	for _, name := range dirs {
		path := filepath.Join(manifests, name)
		if err := ensureDir(path, modeTop); err != nil {
			return err
		}
		written, err := lastWritten(path)
		if err != nil {
			return err
		}
		if !written.IsZero() {
			continue
		}
		if err := os.Symlink("nowhere", filepath.Join(path, holdFile)); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("keeping %s from being applied: %w", path, err)
		}
	}
	return nil
}

// releaseManifests removes each holdFile once k0s has written its directory. It returns when none is left.
func releaseManifests(ctx context.Context, manifests string) error {
	for {
		held, err := filepath.Glob(filepath.Join(manifests, "*", holdFile))
		if err != nil || len(held) == 0 {
			return err
		}
		for _, path := range held {
			if err := releaseWritten(path); err != nil {
				return fmt.Errorf("letting k0s apply %s: %w", filepath.Dir(path), err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(manifestsSettleTime):
		}
	}
}

// releaseWritten removes the holdFile at path if the manifests in its directory have stopped changing.
func releaseWritten(path string) error {
	written, err := lastWritten(filepath.Dir(path))
	if err == nil && !written.IsZero() && (clock.RealClock{}).Since(written) > manifestsSettleTime {
		err = os.Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil // k0s removes the directory of a disabled component.
	}
	return err
}

// lastWritten returns the modification time of the newest manifest in dir, or the zero time if there is none.
func lastWritten(dir string) (time.Time, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return time.Time{}, err
	}
	entries = slices.DeleteFunc(entries, func(entry fs.DirEntry) bool {
		return entry.Name() == holdFile || strings.HasPrefix(entry.Name(), ".") || filepath.Ext(entry.Name()) != ".yaml"
	})
	var newest time.Time
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return time.Time{}, err
		}
		if info.ModTime().After(newest) {
			newest = info.ModTime()
		}
	}
	return newest, nil
}
