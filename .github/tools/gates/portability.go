// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

// notOnMacOS matches common features of Bash 4 and of GNU tools. macOS has Bash 3.2 and BSD tools.
var notOnMacOS = regexp.MustCompile(
	`(^|[\s(|;])(flock|mapfile|readarray|coproc|sha256sum|timeout|nproc|realpath|tac)([\s)]|$)` +
		`|(declare|local) -[Ang]|wait -n|\$\{\w+(,|\^|@)|\|&|&>>|;;&` +
		`|sed -i|xargs -\w*[rd]|readlink -f|stat -c|date -d|grep -\w*[Pz]|install -D`)

// checkPortability checks the scripts that run on macOS.
func checkPortability(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	linuxOnly := []string{"inputs", "with-stable-path"}
	return eachFile(ctx, root, func(name string, content []byte) []string {
		isTool := path.Dir(name) == ".github/tools" && !slices.Contains(linuxOnly, path.Base(name))
		if !isTool && !slices.Contains([]string{"Makefile", ".ci/setup", "docs/quick-start.md"}, name) {
			return nil
		}
		var violations []string
		for i, line := range strings.Split(string(content), "\n") {
			code, _, _ := strings.Cut(line, "# ")
			if found := notOnMacOS.FindString(code); found != "" {
				violations = append(violations, fmt.Sprintf("%s:%d: %q is not available on macOS", name, i+1, found))
			}
		}
		return violations
	})
}
