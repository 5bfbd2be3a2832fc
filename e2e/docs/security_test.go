// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSecurity_EveryPromiseNamesExistingTests(t *testing.T) {
	t.Parallel()
	_, model, found := strings.Cut(read(t, "docs/security.md"), "\n## Threat model\n")
	require.True(t, found)
	require.NotEmpty(t, promises(model))
	assert.Empty(
		t,
		uncheckedPromises(model),
		"each promise in docs/security.md needs a link such as [TestA](../a_test.go)",
	)
}

func TestUncheckedPromises(t *testing.T) {
	t.Parallel()
	const link, table = "[TestUncheckedPromises](../e2e/docs/security_test.go)", "| Promise | Tests |\n|---|---|\n"
	for page, problems := range map[string]int{
		"### Heading\n\n" + table + "| a | " + link + " |":       0,
		risksHeader + "\n|---|---|\n| a | b |":                   0,
		table + "| a | " + link + " |\n| b | |":                  1,
		"A promise in a paragraph.":                              1,
		"### Heading\nA promise below it.":                       1,
		link + ", [TestUnchecked](../e2e/docs/security_test.go)": 1,
		link + ", [TestA](../shared/missing_test.go)":            1,
		link + ", TestWithoutLink":                               1,
	} {
		assert.Len(t, uncheckedPromises(page), problems, page)
	}
}

// risksHeader starts a table of remaining risks, which are not promises.
const risksHeader = "| What remains possible | Mitigation |"

var testReference = regexp.MustCompile(`\b((?:Test|Fuzz)[A-Z]\w*)(?:\]\(\.\./([^)]+_test\.go)\))?`)

// promises returns the paragraphs and table rows of a page, except for the remaining risks.
func promises(markdown string) (found []string) {
	for block := range strings.SplitSeq(heading.ReplaceAllString(markdown, ""), "\n\n") {
		switch block = strings.TrimSpace(block); {
		case block == "" || strings.HasPrefix(block, risksHeader):
		case strings.Contains(block, "|\n|---"):
			found = append(found, strings.Split(block, "\n")[2:]...)
		default:
			found = append(found, block)
		}
	}
	return found
}

// uncheckedPromises describes the promises that name no test, and the named tests that do not exist.
func uncheckedPromises(markdown string) (problems []string) {
	for _, promise := range promises(markdown) {
		if !testReference.MatchString(promise) {
			problems = append(problems, "no test is named: "+promise)
		}
	}
	for _, match := range testReference.FindAllStringSubmatch(markdown, -1) {
		name, file := match[1], path.Join(repository, match[2])
		if own, found := strings.CutPrefix(match[2], "e2e/"); found {
			file = path.Join("..", own)
		}
		if source, err := os.ReadFile(file); err != nil || !strings.Contains(string(source), "\nfunc "+name+"(") {
			problems = append(problems, name+" does not link to the file that declares it")
		}
	}
	return problems
}
