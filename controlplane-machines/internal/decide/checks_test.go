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

// safetyPage is the page about the chain.
const safetyPage = "../../testdata/docs/machines/safety.md"

// TestSafetyPageListsTheChain: the hand-written part has a row for every check, in order.
func TestSafetyPageListsTheChain(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(safetyPage)
	require.NoError(t, err)
	head := string(content)
	at := 0
	for _, check := range decide.Checks() {
		row := strings.Index(head[at:], "| "+check.Name+" | "+check.Prevents+" | "+strings.Join(check.Waits, ", "))
		require.GreaterOrEqual(t, row, 0, "%s is not listed, or not in the order of the chain", check.Name)
		at += row
	}
}

func TestChecksAreNamed(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, check := range decide.Checks() {
		assert.NotEmpty(t, check.Name)
		assert.NotEmpty(t, check.Prevents, check.Name)
		assert.False(t, names[check.Name], "%s twice", check.Name)
		names[check.Name] = true
	}
}

// TestWaitReasonsAreUnique: a reason tells which check waits.
func TestWaitReasonsAreUnique(t *testing.T) {
	t.Parallel()
	seen := map[string]string{}
	for _, check := range decide.Checks() {
		for _, reason := range check.Waits {
			assert.Empty(t, seen[reason], "%s, too: %s", check.Name, reason)
			seen[reason] = check.Name
		}
	}
}
