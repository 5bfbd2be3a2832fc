// SPDX-License-Identifier: Apache-2.0

package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
)

// EnsureTmpfs mounts a tmpfs on dir unless dir is already a mount point.
func EnsureTmpfs(dir string) error {
	mounted, err := mounts(dir)
	if err != nil || slices.Contains(mounted, dir) {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("creating the tmpfs mount point: %w", err)
	}
	if err := kernel.MountTmpfs(dir, "mode=0755,size=4g"); err != nil {
		return fmt.Errorf("mounting tmpfs on %s: %w", dir, err)
	}
	return nil
}

// RemoveTmpfs empties and unmounts dir. Emptying it frees the memory even if another mount namespace still has the
// mount. It succeeds if dir does not exist.
func RemoveTmpfs(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("emptying the tmpfs: %w", err)
	}
	for _, entry := range entries {
		if err := os.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
			return fmt.Errorf("emptying the tmpfs: %w", err)
		}
	}
	return unmount([]string{dir})
}
