// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"encoding/json"
	"fmt"
)

// parseModuleDir returns the module directory from the output of `go mod download -json`.
func parseModuleDir(output string) (string, error) {
	var module struct{ Dir string }
	if err := json.Unmarshal([]byte(output), &module); err != nil {
		return "", fmt.Errorf("parsing the output of go mod download: %w", err)
	}
	if module.Dir == "" {
		return "", fmt.Errorf("parsing the output of go mod download: no Dir in %q", output)
	}
	return module.Dir, nil
}
