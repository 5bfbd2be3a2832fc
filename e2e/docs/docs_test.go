// SPDX-License-Identifier: Apache-2.0

// Package docs checks the documentation site against the constants in the providers' source.
package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/docs"
)

const repository = "../testdata/repository"

func TestBaseURL_MatchesSite(t *testing.T) {
	t.Parallel()
	assert.Contains(t, read(t, "docs/site/mkdocs.yml"), "\nsite_url: "+docs.BaseURL+"\n")
}

func TestLinks_ResolveToHeadings(t *testing.T) {
	t.Parallel()
	for _, link := range constants(t, "shared/docs", ".") {
		if link == docs.BaseURL {
			continue
		}
		page, anchor, found := strings.Cut(strings.TrimPrefix(link, "BaseURL"), "/#")
		require.True(t, found, `%s must have the form BaseURL + "<page>/#<anchor>"`, link)
		if page == "troubleshooting" {
			page += "/README"
		}
		assert.Contains(t, anchors(read(t, "docs/"+page+".md")), anchor, "anchors of docs/%s.md", page)
	}
}

func TestTroubleshooting_CoversConditionsAndReasons(t *testing.T) {
	t.Parallel()
	for provider, page := range map[string]string{
		"bootstrap":              "docs/troubleshooting/bootstrap.md",
		"controlplane-incluster": "docs/troubleshooting/hosted.md",
		"controlplane-machines":  "docs/troubleshooting/machines.md",
	} {
		assertDocumented(t, page, constants(t, provider+"/api", "(Condition|Reason)$")...)
	}
	assertDocumented(t, "docs/encryption.md", constants(t, "shared/encryption", "(Condition|Reason)$")...)
	for _, source := range []string{"shared/contract", "shared/workload"} {
		assertDocumented(
			t,
			"docs/troubleshooting/bootstrap.md",
			constants(t, source, "^(WaitingFor|InvalidJoinInfo|NotConnected)")...)
	}
}

func TestReference_CoversAnnotationsLabelsAndFinalizers(t *testing.T) {
	t.Parallel()
	for _, module := range []string{"shared", "bootstrap", "controlplane-incluster", "controlplane-machines"} {
		for _, key := range constants(t, module, "(Annotation|Label|Finalizer)$") {
			if strings.HasPrefix(key, "k0smotron.io/") {
				assertDocumented(t, "docs/reference/annotations.md", key)
			}
		}
	}
}

func TestReference_CoversEvents(t *testing.T) {
	t.Parallel()
	const page = "docs/reference/events.md"
	assertDocumented(t, page, constants(t, "bootstrap/internal", "^event[A-Z]")...)
	assertDocumented(t, page, constants(t, "shared/backup", "^event[A-Z]")...)
	assertDocumented(t, page, constants(t, "shared/identity", "^event[A-Z]")...)
	assertDocumented(t, page, constants(t, "shared/encryption", "^[Ee]vent[A-Z]")...)
	assertDocumented(t, page, constants(t, "controlplane-machines/internal", "^event[A-Z]")...)
	assertDocumented(t, page, constants(t, "controlplane-incluster/internal/plan/events.go", ".")...)
}

func TestAnchors_IgnoreCodeBlocksAndPunctuation(t *testing.T) {
	t.Parallel()
	page := "# k0s's `Ready` condition\n\n```sh\n# comment\n```\n\n## Air-gapped machines\n"
	assert.Equal(t, []string{"k0ss-ready-condition", "air-gapped-machines"}, anchors(page))
}

func assertDocumented(t *testing.T, page string, names ...string) {
	t.Helper()
	text := read(t, page)
	for _, name := range names {
		if !strings.Contains(text, "`"+name+"`") {
			t.Errorf("%s does not document `%s`", page, name)
		}
	}
}

var (
	codeBlock   = regexp.MustCompile("(?s)```.*?```")
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	punctuation = regexp.MustCompile(`[^\w -]`)
	separators  = regexp.MustCompile(`[ -]+`)
)

// anchors returns the IDs that MkDocs assigns to the headings of a page.
func anchors(markdown string) []string {
	headings := heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(markdown, ""), -1)
	ids := make([]string, 0, len(headings))
	for _, match := range headings {
		words := punctuation.ReplaceAllString(strings.ToLower(match[1]), "")
		ids = append(ids, separators.ReplaceAllString(words, "-"))
	}
	return ids
}

// constants returns the string values declared in non-test files under dir whose names match the pattern. It fails the
// test if there are none, so that a rename cannot disable a check.
func constants(t *testing.T, dir, pattern string) []string {
	t.Helper()
	names := regexp.MustCompile(pattern)
	var values []string
	require.NoError(t, fs.WalkDir(os.DirFS(repository), dir, func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			values = append(values, fileConstants(t, name, names)...)
		}
		return err
	}))
	require.NotEmpty(t, values, "constants matching %s in %s", pattern, dir)
	return values
}

func fileConstants(t *testing.T, name string, names *regexp.Regexp) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, read(t, name), parser.SkipObjectResolution)
	require.NoError(t, err)
	var values []string
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok {
			continue
		}
		for i, expr := range spec.Values {
			if value := stringValue(expr); value != "" && names.MatchString(spec.Names[i].Name) {
				values = append(values, value)
			}
		}
	}
	return values
}

// stringValue evaluates string literals and concatenations. An identifier evaluates to its own name, and a Cluster API
// constant to its name without the suffix, as in clusterv1.PausedCondition. Other expressions evaluate to "".
func stringValue(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.BasicLit:
		if value, err := strconv.Unquote(expr.Value); err == nil {
			return value
		}
	case *ast.BinaryExpr:
		return stringValue(expr.X) + stringValue(expr.Y)
	case *ast.Ident:
		return expr.Name
	case *ast.SelectorExpr:
		if stringValue(expr.X) == "clusterv1" {
			return strings.TrimSuffix(strings.TrimSuffix(expr.Sel.Name, "Reason"), "Condition")
		}
	}
	return ""
}

func read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(path.Join(repository, name))
	require.NoError(t, err)
	return string(content)
}
