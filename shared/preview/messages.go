// SPDX-License-Identifier: Apache-2.0

package preview

import (
	"strings"
	"time"
)

// Summary is the result of a preview.
type Summary struct {
	// Actions describe the restarts, replacements and scaling that the spec requires.
	Actions []string
	// Blockers are the reasons why all or part of the spec cannot be applied.
	Blockers []string
	// PauseCauses is not empty if reconciliation is paused.
	PauseCauses []string
	// RolloutAfter is spec.rollout.after.
	RolloutAfter time.Time
}

// Warnings returns at least one line.
func (s Summary) Warnings(now time.Time) []string {
	lines := append([]string(nil), s.Actions...)
	for _, blocker := range s.Blockers {
		lines = append(lines, "blocked: "+blocker)
	}
	if len(lines) == 0 {
		lines = append(lines, "applied without a restart")
	}
	if s.RolloutAfter.After(now) {
		lines = append(lines, "a rollout is scheduled for "+s.RolloutAfter.UTC().Format(time.RFC3339))
	}
	if len(s.PauseCauses) > 0 {
		lines = append(lines, "takes effect after the pause ends: "+strings.Join(s.PauseCauses, ", "))
	}
	return lines
}
