// SPDX-License-Identifier: Apache-2.0

// Package kubetest combines the results of several runs of the Kubernetes conformance suite.
package kubetest

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2/types"
)

// Outcome is the result of the most recent attempt to run a spec.
type Outcome string

// The outcomes of a spec. A spec that was interrupted or timed out has failed.
const (
	Passed Outcome = "passed"
	Failed Outcome = "failed"
	NotRun Outcome = "not run"
)

// Result is the outcome of a spec.
type Result struct {
	Outcome Outcome
	// Cause is the first line of the most recent failure or skip message. It is retained if a later attempt passes.
	Cause string
}

// Results contains the results by spec name.
type Results map[string]Result

// Read returns the specs that match a Ginkgo label filter, from the JSON reports in dir in the order of their names.
func Read(dir fs.FS, labelFilter string) (Results, error) {
	matches, err := types.ParseLabelFilter(labelFilter)
	if err != nil {
		return nil, err
	}
	files, err := fs.Glob(dir, "*.json")
	if err != nil {
		return nil, err
	}
	results := Results{}
	for _, file := range files {
		content, err := fs.ReadFile(dir, file)
		if err != nil {
			return nil, err
		}
		var suites [1]types.Report
		if err := json.Unmarshal(content, &suites); err != nil {
			return nil, fmt.Errorf("parsing %s: %w", file, err)
		}
		for _, spec := range suites[0].SpecReports {
			if matches(spec.Labels()) {
				results[spec.FullText()] = results[spec.FullText()].after(spec)
			}
		}
	}
	return results, nil
}

func (r Result) after(spec types.SpecReport) Result {
	cause, _, _ := strings.Cut(strings.TrimSpace(spec.Failure.Message), "\n")
	switch {
	case spec.Failed():
		return Result{Failed, cause}
	case spec.State == types.SpecStatePassed:
		return Result{Passed, r.Cause}
	case r.Outcome == "", r.Outcome == NotRun && cause != "":
		return Result{NotRun, cause}
	default:
		return r
	}
}

// Names returns the sorted names of the specs with an outcome.
func (r Results) Names(outcome Outcome) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(name string) bool { return r[name].Outcome != outcome })
}

// Totals returns the number of specs per outcome.
func (r Results) Totals() string {
	passed, failed := len(r.Names(Passed)), len(r.Names(Failed))
	return fmt.Sprintf("%d passed, %d failed, %d not run", passed, failed, len(r)-passed-failed)
}

// Summary returns the totals, followed by the outcome, name and cause of each spec, separated by tabs.
func (r Results) Summary() string {
	lines := []string{r.Totals()}
	for _, name := range slices.Concat(r.Names(Failed), r.Names(NotRun), r.Names(Passed)) {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s\t%s\t%s", r[name].Outcome, name, r[name].Cause)))
	}
	return strings.Join(lines, "\n") + "\n"
}

// SkipFlags returns the Ginkgo flags that skip the named specs.
func SkipFlags(names ...string) []string {
	flags := make([]string, 0, len(names))
	for _, name := range names {
		flags = append(flags, "--skip="+regexp.QuoteMeta(name)+"$")
	}
	return flags
}
