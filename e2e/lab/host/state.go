// SPDX-License-Identifier: Apache-2.0

package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// RemoveState removes the lab's directories. It returns an error if the state directory is not empty and has no marker,
// because its files then belong to the user. They may have been hidden by a mount until now.
func RemoveState(paths layout.Paths) error {
	entries, err := os.ReadDir(paths.State)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("reading the state directory: %w", err)
	}
	names := make([]string, 0, len(entries))
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	if err := stateCollision(Info{StateEntries: names}); err != nil {
		return err
	}
	for _, dir := range []string{paths.Run, paths.State} {
		if err := removeContents(dir); err != nil {
			return err
		}
	}
	return nil
}

// removeContents empties dir and removes it unless it is a mount point. The marker is deleted last so that an
// interrupted removal can be retried.
func removeContents(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("removing files: %w", err)
	}
	for _, entry := range entries {
		if entry.Name() == marker {
			continue
		}
		if err := os.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
			return fmt.Errorf("removing files: %w", err)
		}
	}
	if err := os.Remove(filepath.Join(dir, marker)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("removing files: %w", err)
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, syscall.EBUSY) {
		return fmt.Errorf("removing files: %w", err)
	}
	return nil
}
