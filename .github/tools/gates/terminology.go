// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
)

// standardTerms maps rejected words to their replacements. List only words that have no legitimate use in this project.
func standardTerms() map[string]string {
	return map[string]string{
		"anew":     "again or from scratch",
		"mend":     "fix or repair",
		"patience": "timeout",
		"seat":     "etcd member",
		"upkeep":   "maintenance",
	}
}

var (
	// word matches a word in prose or in a CamelCase identifier.
	word = regexp.MustCompile(`[A-Z]?[a-z]+`)
	// notProse matches URLs and long runs of base64 characters, which can contain any word by chance.
	notProse = regexp.MustCompile(`\w+://\S+|[A-Za-z0-9+/]{40,}`)
)

// checkTerminology finds rejected words in hand-written source files and documentation.
func checkTerminology(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	terms := standardTerms()
	return eachFile(ctx, root, func(name string, content []byte) []string {
		handWritten := needsHeader(name, content) || path.Ext(name) == ".md"
		if !handWritten || strings.HasPrefix(name, ".github/tools/gates/terminology") {
			return nil
		}
		var violations []string
		for i, line := range strings.Split(notProse.ReplaceAllString(string(content), " "), "\n") {
			for _, found := range word.FindAllString(line, -1) {
				if standard, rejected := terms[strings.TrimSuffix(strings.ToLower(found), "s")]; rejected {
					violations = append(violations, fmt.Sprintf("%s:%d: replace %q with %s", name, i+1, found, standard))
				}
			}
		}
		return violations
	})
}
