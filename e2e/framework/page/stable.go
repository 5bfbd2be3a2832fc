// SPDX-License-Identifier: Apache-2.0

package page

import (
	"regexp"
	"slices"
	"strings"
)

// Cluster is the name of the cluster in the lab; on a page it is demo. It is as long, so that nothing shifts, and occurs
// in no other word.
const Cluster = "d3m0"

// What differs from run to run, from machine to machine or with the k0s that the lab uses, and what stands for it on the
// page. Each is as wide as what it replaces, where that has always the same width; tables are drawn anew.
var unstable = []struct {
	pattern *regexp.Regexp
	with    string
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
	{regexp.MustCompile(`\b[0-9a-f]{8}(/|","storage)`), "00000000${1}"}, // The mark of a Cluster, in records about it.
	{regexp.MustCompile(`(?m)\b[0-9a-f]+\.\.\.$`), `0...`},              // kubectl cuts long annotations.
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

// Stable is text as kubectl prints it, with what differs from run to run made equal.
func Normalize(text string) string {
	for _, u := range unstable {
		text = u.pattern.ReplaceAllString(text, u.with)
	}
	return strings.TrimSpace(text)
}

var generation = regexp.MustCompile(`(?m)^(  Generation: +)(\d+)$`)

// conditions are those of one list in what kubectl describes, and condition is one of them.
var (
	conditions = regexp.MustCompile(`(?ms)(?:^ +Last Transition Time:.*?^ +Type: +\w+$\n?)+`)
	condition  = regexp.MustCompile(`(?ms)^ +Last Transition Time:.*?^ +Type: +(\w+)$`)
)

// sorted puts conditions into the order of their types: they stand in that in which they were first written.
func sorted(list string) string {
	found := condition.FindAllString(list, -1)
	slices.SortFunc(found, func(a, b string) int {
		return strings.Compare(condition.FindStringSubmatch(a)[1], condition.FindStringSubmatch(b)[1])
	})
	return strings.Join(found, "\n") + list[len(strings.TrimRight(list, "\n")):]
}

// StableObject is what kubectl describes of one object. How often its spec was written before it was complete is a matter
// of chance; that what was observed is the last of it is not, so both get the same number, and another one stays.
func NormalizeDescribe(text string) string {
	text = conditions.ReplaceAllStringFunc(Normalize(text), sorted)
	found := generation.FindStringSubmatch(text)
	if found == nil {
		return text
	}
	observed := regexp.MustCompile(`(?m)((?:Observed )?Generation: +)` + found[2] + `$`)
	return observed.ReplaceAllString(text, "${1}2")
}
