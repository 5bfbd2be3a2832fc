// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
)

const troubleshootingPage = "../../testdata/docs/troubleshooting/machines.md"

func TestDocs_CoverAllConditionsAndReasons(t *testing.T) {
	t.Parallel()
	const conditions = "Conditions"
	for _, check := range decide.Checks() {
		for _, reason := range check.WaitReasons {
			assertRow(t, "Blocked operations", reason)
		}
	}
	for _, reason := range constants(t, "../report/machine.go", regexp.MustCompile(`Reason$`)) {
		assertRow(t, "Machine conditions", reason)
	}
	api := "../../api/v1beta2/conditions.go"
	for _, condition := range constants(t, api, regexp.MustCompile(`Condition$`)) {
		assert.Regexp(t, "(?m)^(###|\\|) `"+condition+"`", section(t, conditions), "missing heading or table row")
	}
	for _, reason := range constants(t, api, regexp.MustCompile(`Reason$`)) {
		assert.Contains(t, section(t, conditions), "`"+reason+"`")
	}
}

// assertRow asserts that the section has a table row with name in its first cell.
func assertRow(t *testing.T, heading, name string) {
	t.Helper()
	row := regexp.MustCompile("(?m)^\\| [^|]*`" + regexp.QuoteMeta(name) + "`[^|]*\\|")
	assert.Regexp(t, row, section(t, heading), "%s is not in the table of %q", name, heading)
}

// section returns the text under a heading of the page.
func section(t *testing.T, heading string) string {
	t.Helper()
	content, err := os.ReadFile(troubleshootingPage)
	require.NoError(t, err)
	_, rest, found := strings.Cut(string(content), "\n## "+heading+"\n")
	require.True(t, found, "%s has no section %q", troubleshootingPage, heading)
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}

// constants returns the values of the untyped constants in a file whose names match. For aliases of Cluster API
// constants, the value is derived from the name.
func constants(t *testing.T, path string, names *regexp.Regexp) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	require.NoError(t, err)
	var values []string
	ast.Inspect(file, func(node ast.Node) bool {
		spec, is := node.(*ast.ValueSpec)
		if !is || spec.Type != nil || len(spec.Values) != 1 || !names.MatchString(spec.Names[0].Name) {
			return true
		}
		switch value := spec.Values[0].(type) {
		case *ast.BasicLit:
			text, err := strconv.Unquote(value.Value)
			require.NoError(t, err)
			values = append(values, text)
		case *ast.SelectorExpr:
			name := strings.TrimSuffix(spec.Names[0].Name, "Reason")
			values = append(values, strings.TrimSuffix(name, "Condition"))
		}
		return true
	})
	require.NotEmpty(t, values, path)
	return values
}
