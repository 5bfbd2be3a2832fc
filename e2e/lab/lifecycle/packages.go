// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// installedPackagesFile returns the file that lists the packages installed by the lab, one per line. It is in the cache
// because the packages remain after `lab down`.
func (l *Lab) installedPackagesFile() string {
	return filepath.Join(l.Paths.Cache, "installed-packages")
}

func (l *Lab) installPackages(ctx context.Context) (string, error) {
	added, err := l.InstallPackages(ctx, host.Packages())
	if err == nil && len(added) == 0 {
		return "already installed", nil
	}
	return strings.Join(added, " "), err
}

// InstallPackages installs missing packages and returns their names. It records them so that `lab down` can list them.
func (l *Lab) InstallPackages(ctx context.Context, names []string) ([]string, error) {
	added, err := host.InstallPackages(ctx, names)
	if err != nil || len(added) == 0 {
		return nil, err
	}
	return added, l.recordPackages(added)
}

func (l *Lab) recordPackages(added []string) error {
	all, err := l.recordedPackages()
	if err != nil {
		return err
	}
	all = append(all, added...)
	slices.Sort(all)
	return layout.Write(l.installedPackagesFile(), []byte(strings.Join(slices.Compact(all), "\n")+"\n"), 0o644)
}

func (l *Lab) recordedPackages() ([]string, error) {
	content, err := os.ReadFile(l.installedPackagesFile())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading the list of installed packages: %w", err)
	}
	return strings.Fields(string(content)), nil
}

// listPackages returns the packages that the lab installed, so that the user can remove them.
func (l *Lab) listPackages(context.Context) (string, error) {
	names, err := l.recordedPackages()
	if len(names) == 0 {
		return "none were installed by the lab", err
	}
	return strings.Join(names, " "), nil
}
