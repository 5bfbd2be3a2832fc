// SPDX-License-Identifier: Apache-2.0

package kubetest

import (
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRead_CombinesRuns(t *testing.T) {
	const (
		passed   = `"State": "passed"`
		filtered = `"State": "skipped"`
		skipped  = `"State": "skipped", "Failure": {"Message": "needs two nodes"}`
		failed   = `"State": "failed", "Failure": {"Message": "no route\ndetails"}`
	)
	for name, test := range map[string]struct {
		runs []string
		want Result
	}{
		"NeverSelected": {[]string{filtered, filtered}, Result{NotRun, ""}},
		"SkippedItself": {[]string{filtered, skipped, filtered}, Result{NotRun, "needs two nodes"}},
		"Split":         {[]string{filtered, passed, filtered}, Result{Passed, ""}},
		"NotRerun":      {[]string{failed, filtered, skipped}, Result{Failed, "no route"}},
		"Flaky":         {[]string{failed, passed}, Result{Passed, "no route"}},
		"TimedOut":      {[]string{`"State": "timedout"`}, Result{Failed, ""}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := fstest.MapFS{}
			for i, run := range test.runs {
				dir[fmt.Sprintf("%d.json", i)] = &fstest.MapFile{Data: fmt.Appendf(nil, `[{"SpecReports": [
					{"LeafNodeText": "other", "State": "skipped"},
					{"LeafNodeText": "DNS", "LeafNodeLabels": ["Conformance"], %s}]}]`, run)}
			}
			results, err := Read(dir, "Conformance")
			require.NoError(t, err)
			assert.Equal(t, Results{"DNS": test.want}, results)
		})
	}
}

func TestSummary_ListsFailuresFirst(t *testing.T) {
	results := Results{"a": {Passed, ""}, "b": {NotRun, ""}, "c": {Failed, "no route"}}
	assert.Equal(t, "1 passed, 1 failed, 1 not run\nfailed\tc\tno route\nnot run\tb\npassed\ta\n", results.Summary())
}

func TestSkipFlags_QuotesNames(t *testing.T) {
	assert.Equal(t, []string{`--skip=\[sig-network\] DNS$`}, SkipFlags("[sig-network] DNS"))
}
