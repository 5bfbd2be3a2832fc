// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/preview"
)

// Preview describes all the actions that [Decide] takes until the Machines match the spec, provided that they are
// healthy. fieldsOf returns the spec fields that make a Machine outdated.
func Preview(s *state.State, fieldsOf func(*state.Machine) []string) preview.Summary {
	p := planScaling(s)
	summary := preview.Summary{Blockers: p.creationBlockers()}
	if surplus := len(p.machines) - s.Replicas; surplus > 0 {
		summary.Actions = append(summary.Actions, "removes "+countMachines(surplus))
		for range surplus {
			p = p.afterDeletion()
		}
	}
	if len(summary.Blockers) > 0 {
		return summary
	}
	if s.UpgradeBlocker != "" {
		summary.Actions = append(summary.Actions, "waits for a verified backup")
	}
	if missing := s.Replicas - len(p.machines); missing > 0 {
		summary.Actions = append(summary.Actions, "adds "+countMachines(missing))
	}
	summary.Actions = append(summary.Actions, p.describeReplacements(fieldsOf)...)
	p.previewUpdates(&summary)
	return summary
}

// planScaling runs only the checks that select the intent and the candidates for deletion.
func planScaling(s *state.State) *plan {
	p := newPlan(s)
	for _, check := range scaleChecks() {
		check.run(p)
	}
	return p
}

// afterDeletion returns the plan without the Machine that is deleted next.
func (p *plan) afterDeletion() *plan {
	p.intent = removeMachine
	next, name := *p.State, p.machineToDelete().Name
	next.Machines = slices.DeleteFunc(slices.Clone(next.Machines), func(m state.Machine) bool { return m.Name == name })
	return planScaling(&next)
}

func (p *plan) describeReplacements(fieldsOf func(*state.Machine) []string) []string {
	replaced := slices.DeleteFunc(slices.Clone(p.machines), isRetained)
	if len(replaced) == 0 {
		return nil
	}
	var fields []string
	for _, m := range replaced {
		for _, field := range fieldsOf(m) {
			if !slices.Contains(fields, field) {
				fields = append(fields, field)
			}
		}
	}
	lines := []string{"replaces " + countMachines(len(replaced)) + " (" + strings.Join(fields, ", ") + ")"}
	if reason := replaced[0].ReplacementReason; reason != "" {
		lines = append(lines, "cannot update in place: "+reason)
	}
	return lines
}

// previewUpdates omits Machines that already run the release, because only their objects are updated.
func (p *plan) previewUpdates(summary *preview.Summary) {
	updated := slices.DeleteFunc(slices.Clone(p.inPlace), func(m *state.Machine) bool { return m.Update.Installed })
	if len(updated) == 0 {
		return
	}
	if slices.ContainsFunc(updated, func(m *state.Machine) bool { return m.Update.Checksum.Problem != "" }) {
		summary.Blockers = append(summary.Blockers, "a checksum is required; to update in place, "+
			"list each Machine's architecture in spec.k0sConfigSpec.downloadOptions.checksums")
		return
	}
	summary.Actions = append(summary.Actions, "updates "+countMachines(len(updated))+" in place")
	if p.Replicas == 1 {
		summary.Actions = append(summary.Actions, "restarts the only controller; the API will be unavailable briefly")
	}
}

func countMachines(count int) string {
	if count == 1 {
		return "1 Machine"
	}
	return fmt.Sprintf("%d Machines", count)
}
