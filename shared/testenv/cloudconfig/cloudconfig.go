// SPDX-License-Identifier: Apache-2.0

// Package cloudconfig lets tests read the files that the bootstrap provider's user data installs.
package cloudconfig

import (
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"
)

const stagingDir = "/etc/k0smotron/staging/"

// File is a file on a machine. The content of binary and large files remains packed.
type File struct {
	Path        string `json:"path"`
	Content     string `json:"content"`
	Permissions string `json:"permissions"`
	Owner       string `json:"owner"`
}

// Files returns the files of a cloud-config by path. Staged files are listed under their destination.
func Files(userData []byte) (map[string]File, error) {
	var config struct {
		WriteFiles []File `json:"write_files"`
	}
	if err := yaml.Unmarshal(userData, &config); err != nil {
		return nil, fmt.Errorf("reading cloud-config: %w", err)
	}
	files, staged := map[string]File{}, map[string]string{}
	for _, file := range config.WriteFiles {
		if name, isStaged := strings.CutPrefix(file.Path, stagingDir); isStaged {
			staged[name] = file.Content
		} else {
			files[file.Path] = file
		}
	}
	_, entries, _ := strings.Cut(staged["manifest"], "\n")
	for line := range strings.Lines(entries) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 6)
		if len(fields) != 6 {
			return nil, fmt.Errorf("invalid manifest line %q", line)
		}
		files[fields[5]] = File{
			Path: fields[5], Content: staged[fields[0]], Permissions: fields[3], Owner: strings.TrimPrefix(fields[4], "-"),
		}
	}
	return files, nil
}
