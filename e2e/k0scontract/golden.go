// SPDX-License-Identifier: Apache-2.0

package k0scontract

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// providers returns the directories to search for golden files.
func providers() []string { return []string{"bootstrap", "controlplane-incluster"} }

// GoldenFiles returns all testdata files of the providers, relative to the repository root.
func GoldenFiles(root string) ([]string, error) {
	var files []string
	for _, provider := range providers() {
		dir := os.DirFS(filepath.Join(root, provider))
		err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
			if path == "internal/migrate" { // Its testdata describes the objects of another project.
				return fs.SkipDir
			}
			if err == nil && entry.Type().IsRegular() && slices.Contains(strings.Split(path, "/"), "testdata") {
				files = append(files, filepath.Join(provider, path))
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("looking for golden files: %w", err)
		}
	}
	return files, nil
}

// Collect extracts the assumptions from all golden files. It skips files that do not affect k0s.
func Collect(root string) ([]Source, error) {
	files, err := GoldenFiles(root)
	if err != nil {
		return nil, err
	}
	var sources []Source
	for _, file := range files {
		assumptions, err := assumptionsOf(filepath.Join(root, file))
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", file, err)
		}
		if len(assumptions) > 0 {
			sources = append(sources, Source{Path: file, Assumptions: assumptions})
		}
	}
	return sources, nil
}

func assumptionsOf(path string) ([]Assumption, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading golden file: %w", err)
	}
	switch {
	case filepath.Base(path) == configFile:
		return ConfigAssumptions(KindKey, data)
	case filepath.Base(path) == clusterWideFile:
		return ConfigAssumptions(KindClusterKey, data)
	case strings.HasPrefix(string(data), cloudConfig):
		parsed, err := ParseUserData(data)
		if err != nil {
			return nil, err
		}
		return parsed.Assumptions()
	case strings.Contains(string(data), "\nkind: Deployment\n"):
		hosted, err := ParseHosted(data)
		if err != nil || hosted == nil {
			return nil, err
		}
		return hosted.Assumptions(), nil
	default:
		return nil, nil
	}
}
