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

// k0s applies every folder of manifests a second after its API server is up, and deletes from the cluster what the folder
// does not hold. In a new pod the folders are still empty then: it writes them a moment later, and what it has deleted, such as
// kube-proxy, CoreDNS or the network, may never come back (https://github.com/k0sproject/k0s/issues/8214). So each folder
// gets a manifest that cannot be read, with which nothing is applied and nothing deleted, until k0s has written its own.
const awaited = "not-written-yet.yaml"

// manifestsPause is how long k0s takes at most between two files of one folder, and how often is looked.
const manifestsPause = time.Second

// await keeps k0s from applying folders of manifests before it has written them. A folder that was written before is left as
// it is.
func await(manifests string, folders []string) error {
	if err := folder(manifests, modeTop); err != nil {
		return err
	}
	for _, name := range folders {
		path := filepath.Join(manifests, name)
		if err := folder(path, modeTop); err != nil {
			return err
		}
		written, err := lastWritten(path)
		if err != nil {
			return err
		}
		if !written.IsZero() {
			continue
		}
		if err := os.Symlink("nowhere", filepath.Join(path, awaited)); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("keeping %s from being applied: %w", path, err)
		}
	}
	return nil
}

// release lets k0s apply each folder of manifests once it has written it, and ends with the last one.
func release(ctx context.Context, manifests string) error {
	for {
		held, err := filepath.Glob(filepath.Join(manifests, "*", awaited))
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
		case <-time.After(manifestsPause):
		}
	}
}

// releaseWritten lets k0s apply the folder of what holds it, if it has been written for a while.
func releaseWritten(path string) error {
	written, err := lastWritten(filepath.Dir(path))
	if err == nil && !written.IsZero() && (clock.RealClock{}).Since(written) > manifestsPause {
		err = os.Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil // k0s removes the folder of what is switched off.
	}
	return err
}

// lastWritten is when k0s wrote the newest manifest of a folder; zero when there is none.
func lastWritten(folder string) (time.Time, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return time.Time{}, err
	}
	entries = slices.DeleteFunc(entries, func(entry fs.DirEntry) bool {
		return entry.Name() == awaited || strings.HasPrefix(entry.Name(), ".") || filepath.Ext(entry.Name()) != ".yaml"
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
