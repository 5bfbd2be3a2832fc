// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
)

// safetyPage documents the checks.
const safetyPage = "../../testdata/docs/machines/safety.md"

func TestChecks_AreDocumentedInOrder(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(safetyPage)
	require.NoError(t, err)
	head := string(content)
	at := 0
	for _, check := range decide.Checks() {
		row := strings.Index(head[at:], "| "+check.Name+" | "+check.Prevents+" | "+strings.Join(check.WaitReasons, ", "))
		require.GreaterOrEqual(t, row, 0, "%s is not listed, or not in the order of the chain", check.Name)
		at += row
	}
}

func TestChecks_HaveUniqueNames(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, check := range decide.Checks() {
		assert.NotEmpty(t, check.Name)
		assert.NotEmpty(t, check.Prevents, check.Name)
		assert.False(t, names[check.Name], "duplicate check name %s", check.Name)
		names[check.Name] = true
	}
}

func TestChecks_HaveUniqueWaitReasons(t *testing.T) {
	t.Parallel()
	seen := map[string]string{}
	for _, check := range decide.Checks() {
		for _, reason := range check.WaitReasons {
			assert.Empty(t, seen[reason], "check %s reuses reason %s", check.Name, reason)
			seen[reason] = check.Name
		}
	}
}
