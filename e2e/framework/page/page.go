// SPDX-License-Identifier: Apache-2.0

// Package page checks documentation pages against the lab. It compares sample output with normalized kubectl output, and
// extracts documented commands so that tests can run them.
package page

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/template"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "regenerate the documentation pages")

// Check renders a template with the captured output and fails the test if the page differs. With -update, it rewrites the
// page instead.
func Check(t *testing.T, page, templateFile string, captured map[string]string) {
	t.Helper()
	parsed, err := template.ParseFiles(templateFile)
	require.NoError(t, err)
	var want bytes.Buffer
	require.NoError(t, parsed.Execute(&want, captured))
	if *update {
		require.NoError(t, os.WriteFile(page, want.Bytes(), 0o644))
		return
	}
	have, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Empty(t, cmp.Diff(string(have), want.String()),
		"%s is out of date; run the test with -update and review the diff", filepath.Base(page))
}

// Commands returns the contents of the sh code blocks under a heading. It fails the test if there are none.
func Commands(t *testing.T, page, heading string) string {
	t.Helper()
	return Blocks(t, page, heading, "sh")
}

// Blocks is like [Commands] for the code blocks of any language.
func Blocks(t *testing.T, page, heading, language string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	var blocks strings.Builder
	for _, block := range strings.Split(section, "```"+language+"\n")[1:] {
		code, _, _ := strings.Cut(block, "```")
		blocks.WriteString(code)
	}
	require.NotEmpty(t, blocks.String(), "%s blocks below %q in %s", language, heading, filepath.Base(page))
	return blocks.String()
}
