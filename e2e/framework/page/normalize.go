// SPDX-License-Identifier: Apache-2.0

package page

import (
	"regexp"
	"slices"
	"strings"
)

// Cluster is the cluster name used in the lab, which pages show as "demo". It has the same length, to preserve column
// alignment, and is not a substring of any other word.
const Cluster = "d3m0"

// replacements maps values that vary between runs, hosts or k0s binaries to placeholders. A fixed-width value has a
// placeholder of the same width. NormalizeTables realigns the columns for the other values.
var replacements = []struct {
	pattern     *regexp.Regexp
	placeholder string
}{
	{regexp.MustCompile(`\b` + Cluster + `\b`), "demo"},
	{regexp.MustCompile(`demo-workers-[a-z0-9]{5}-[a-z0-9]{5}`), "demo-workers-x7k2p-9qd4m"},
	{regexp.MustCompile(`demo-workers-[a-z0-9]{5}\b`), "demo-workers-x7k2p"},
	{regexp.MustCompile(`\b(machine-template-hash[=:] *)\d+-[a-z0-9]{5}\b`), "${1}1234567890-x7k2p"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`), "2026-01-01T00:00:00Z"},
	{
		regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`),
		"00000000-0000-4000-8000-000000000000",
	},
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), strings.Repeat("0", 64)},
	{regexp.MustCompile(`\b[0-9a-f]{16}\b`), strings.Repeat("0", 16)},
	{regexp.MustCompile(`\b[0-9a-f]{8}(/|","storage)`), "00000000${1}"}, // The Cluster's hash in annotation values.
	{regexp.MustCompile(`(?m)\b[0-9a-f][0-9a-f-]*\.\.\.$`), `0...`},     // kubectl truncates long annotations.
	{regexp.MustCompile(`\b10\.211\.0\.2\d\d\b`), "10.211.0.200"},
	{regexp.MustCompile(`\b10\.211\.0\.1[56]\d\b`), "10.211.0.150"},
	{regexp.MustCompile(`\b10\.211\.0\.[2-9]\d\b`), "10.211.0.20"},
	{regexp.MustCompile(`(?m)^( *Arch(?:itecture)?: +)(?:amd64|arm64)$`), "${1}amd64"},
	{regexp.MustCompile(`(Resource Version: +)\d+`), "${1}1000"},
	{
		regexp.MustCompile(`((?:Machine ID|Boot ID|System UUID|Kernel Version|Container Runtime Version): +).*`),
		"${1}…",
	},
	{regexp.MustCompile(`(?m) +$`), ""},
}

// Normalize replaces the values in kubectl output that vary between runs with fixed placeholders.
func Normalize(text string) string {
	for _, u := range replacements {
		text = u.pattern.ReplaceAllString(text, u.placeholder)
	}
	return strings.TrimSpace(text)
}

var generation = regexp.MustCompile(`(?m)^(  Generation: +)(\d+)$`)

// These patterns match a list of conditions and a single condition in kubectl describe output.
var (
	conditionList = regexp.MustCompile(`(?ms)(?:^ +Last Transition Time:.*?^ +Type: +\w+$\n?)+`)
	condition     = regexp.MustCompile(`(?ms)^ +Last Transition Time:.*?^ +Type: +(\w+)$`)
)

// sortConditions sorts conditions by type. Their original order depends on which was written first.
func sortConditions(list string) string {
	found := condition.FindAllString(list, -1)
	slices.SortFunc(found, func(a, b string) int {
		return strings.Compare(condition.FindStringSubmatch(a)[1], condition.FindStringSubmatch(b)[1])
	})
	return strings.Join(found, "\n") + list[len(strings.TrimRight(list, "\n")):]
}

// NormalizeDescribe normalizes the kubectl describe output of one object. The generation varies between runs, so it is
// replaced with 2, as is every observed generation that equals it. Stale observed generations are left unchanged.
func NormalizeDescribe(text string) string {
	text = conditionList.ReplaceAllStringFunc(Normalize(text), sortConditions)
	found := generation.FindStringSubmatch(text)
	if found == nil {
		return text
	}
	observed := regexp.MustCompile(`(?m)((?:Observed )?Generation: +)` + found[2] + `$`)
	return observed.ReplaceAllString(text, "${1}2")
}
