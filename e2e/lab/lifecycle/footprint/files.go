// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// scanDir is a directory to scan for leftover files, up to a maximum depth.
type scanDir struct {
	dir   string
	depth int
}

// scanDirs returns the directories that Kubernetes, container runtimes and related tools write to. /tmp is excluded:
// the caller is expected to set a private TMPDIR and check that it is empty.
func scanDirs() []scanDir {
	all := []scanDir{
		{"/", 1},
		{"/etc/cni", 3},
		{"/etc/containerd", 2},
		{"/etc/k0s", 2},
		{"/etc/kubernetes", 2},
		{"/etc/systemd/nspawn", 1},
		{"/etc/systemd/system", 1},
		{"/opt", 2},
		{"/run", 1},
		{"/run/netns", 1},
		{"/run/systemd/machines", 1},
		{"/run/systemd/nspawn", 2},
		{"/usr/libexec", 1},
		{"/usr/local/bin", 1},
		{"/usr/sbin/policy-rc.d", 0},
		{"/var/lib", 1},
		{"/var/lib/machines", 1},
		{"/var/log", 1},
		{"/var/tmp", 1},
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return all
	}
	for dir, depth := range map[string]int{".kube": 1, ".kube/cache/discovery": 1, ".config": 1, ".cache": 1, ".local/share": 1} {
		all = append(all, scanDir{filepath.Join(home, dir), depth})
	}
	return all
}

// files returns the paths in the given directories, plus the lab's State and Run directories if they exist.
func files(p layout.Paths, from []scanDir) ([]string, error) {
	var found []string
	for _, location := range append(from, scanDir{p.State, 0}, scanDir{p.Run, 0}) {
		below, err := location.list()
		if err != nil {
			return nil, err
		}
		found = append(found, below...)
	}
	slices.Sort(found)
	return slices.Compact(found), nil
}

func (p scanDir) list() ([]string, error) {
	var found []string
	err := filepath.WalkDir(p.dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, os.ErrNotExist) {
			return nil // The path is optional or was deleted during the scan.
		}
		if err != nil {
			return err
		}
		if path != "/" {
			found = append(found, path)
		}
		if entry.IsDir() && p.levels(path) >= p.depth {
			return filepath.SkipDir
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("scanning for files: %w", err)
	}
	return found, nil
}

// levels returns the depth of path relative to the scanned directory.
func (p scanDir) levels(path string) int {
	relative, err := filepath.Rel(p.dir, path)
	if err != nil || relative == "." {
		return 0
	}
	return strings.Count(relative, "/") + 1
}

// WithoutPackageFiles filters out new files that belong to Debian packages or are created by systemd-tmpfiles, because
// the lab does not uninstall packages.
func WithoutPackageFiles(ctx context.Context, differences []string) ([]string, error) {
	managed, err := temporaryFiles(ctx)
	if err != nil {
		return nil, err
	}
	return filter(differences, func(difference string) bool {
		file, isFile := strings.CutPrefix(difference, "new: file ")
		return !isFile || !slices.Contains(managed, file) && command.Run(ctx, "dpkg-query", "--search", file) != nil
	}), nil
}

// temporaryFiles returns the paths that systemd-tmpfiles is configured to create.
func temporaryFiles(ctx context.Context) ([]string, error) {
	const tool = "systemd-tmpfiles"
	if !hasTool(tool) {
		return nil, nil
	}
	configuration, err := command.Output(ctx, tool, "--cat-config")
	if err != nil {
		return nil, err
	}
	return parseTemporaryFiles(configuration), nil
}

// parseTemporaryFiles parses "<type> <path> ..." lines and returns the paths whose type creates a file or directory.
func parseTemporaryFiles(configuration string) []string {
	var paths []string
	for line := range strings.Lines(configuration) {
		fields := strings.Fields(line)
		if len(fields) > 1 && strings.ContainsAny(fields[0][:1], "fFdDvqQLpcbC") {
			paths = append(paths, fields[1])
		}
	}
	return paths
}
