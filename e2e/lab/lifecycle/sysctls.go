// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle/footprint"
)

const sysctlDir = "/proc/sys"

// savedSysctlsFile returns the file with the original values of the host-wide sysctls that the kubelet changes.
func (l *Lab) savedSysctlsFile() string {
	return filepath.Join(l.Paths.State, "former-parameters.json")
}

// saveSysctls saves the current values unless an earlier run has already saved them.
func (l *Lab) saveSysctls() error {
	if _, err := os.Stat(l.savedSysctlsFile()); err == nil {
		return nil
	}
	values, err := readSysctls(sysctlDir, footprint.KubeletSysctls())
	if err != nil {
		return err
	}
	content, err := json.Marshal(values)
	if err != nil {
		return fmt.Errorf("saving kernel parameters: %w", err)
	}
	return layout.Write(l.savedSysctlsFile(), content, 0o644)
}

// restoreSysctls restores the values saved by saveSysctls, if any.
func (l *Lab) restoreSysctls() error {
	content, err := os.ReadFile(l.savedSysctlsFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading saved kernel parameters: %w", err)
	}
	var values map[string]string
	if err := json.Unmarshal(content, &values); err != nil {
		return fmt.Errorf("reading saved kernel parameters: %w", err)
	}
	return writeSysctls(sysctlDir, values)
}

func readSysctls(dir string, names []string) (map[string]string, error) {
	values := map[string]string{}
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if errors.Is(err, os.ErrNotExist) {
			continue // Not supported by this kernel.
		}
		if err != nil {
			return nil, fmt.Errorf("reading kernel parameter: %w", err)
		}
		values[name] = string(content)
	}
	return values, nil
}

// writeSysctls skips unchanged values, because some hosts make sysctls read-only even for root.
func writeSysctls(dir string, values map[string]string) error {
	for name, value := range values {
		file := filepath.Join(dir, name)
		if content, err := os.ReadFile(file); err == nil && string(content) == value {
			continue
		}
		if err := os.WriteFile(file, []byte(value), 0o644); err != nil {
			return fmt.Errorf("setting kernel parameter: %w", err)
		}
	}
	return nil
}
