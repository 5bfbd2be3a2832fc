// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"slices"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// minDeleteFirstReplicas is the minimum number of replicas for deleting a member before its replacement exists.
const minDeleteFirstReplicas = 3

// scaleChecks decide whether to add or remove a Machine during scaling and rollouts, and select the Machine to delete.
// Each rule narrows the candidates, unless no candidate matches it:
//
//  1. Machines with the annotation cluster.x-k8s.io/delete-machine
//  2. outdated Machines that are unhealthy
//  3. outdated Machines that have no Node yet
//  4. outdated Machines, starting with those that have a higher minor version than the spec
//  5. Machines in a failure domain that the Cluster no longer offers
//  6. Machines in the failure domain with the most Machines
//
// Machines that must be replaced precede those that can be updated in place.
//
// The oldest remaining candidate is deleted. Machines that need remediation (remediation.go) and outdated Machines
// that have not joined (deleteSuperseded) are deleted before this selection takes effect.
func scaleChecks() Chain {
	return Chain{
		{
			Name: "Replicas", run: compareReplicas,
			Prevents: "the number or version of the Machines never matches the spec",
		},
		{
			Name: "Surge", run: limitSurge,
			Prevents: "a rollout exceeds replicas + 1 Machines, or replicas with RecreateDeleteFirst",
		},
		{
			Name: "DeleteAnnotation", run: preferAnnotated,
			Prevents: "the delete-machine annotation is ignored",
		},
		{
			Name: "Outdated", run: preferOutdated,
			Prevents: "a rollout deletes new Machines, or waits forever for an unhealthy outdated Machine",
		},
		{
			Name: "FailureDomains", run: balanceFailureDomains,
			Prevents: "Machines accumulate in one failure domain",
		},
	}
}

// compareReplicas sets the intent from the number of existing and up-to-date Machines. Scaling and replacements
// precede in-place updates.
func compareReplicas(p *plan) *Action {
	switch {
	case p.retained() < p.Replicas:
		p.intent = addMachine
	case len(p.machines) > p.Replicas:
		p.intent = removeMachine
	case len(p.inPlace) > 0:
		p.intent = updateMachine
	}
	return nil
}

// limitSurge deletes a Machine first if the maximum number of Machines already exists.
func limitSurge(p *plan) *Action {
	if p.intent == addMachine && len(p.machines) >= p.Replicas+p.maxSurge() {
		p.intent = removeMachine
	}
	return nil
}

// preferAnnotated prefers Machines that the user has marked for deletion, except for one that a revert depends on.
func preferAnnotated(p *plan) *Action {
	p.prefer(func(m *state.Machine) bool { return !p.isLastOfDesiredMinor(m) })
	p.prefer(hasDeleteAnnotation)
	return nil
}

// isLastOfDesiredMinor reports whether m is a voter that may be healthy and all other Machines have a newer minor
// version. Without m, no Machine with the desired version could join.
func (p *plan) isLastOfDesiredMinor(m *state.Machine) bool {
	return mayBeHealthy(*m) && !p.HasNewerMinor(m) &&
		!slices.ContainsFunc(p.machines, func(other *state.Machine) bool { return other != m && !p.HasNewerMinor(other) })
}

// preferOutdated prefers outdated Machines, and among them the ones that would block the rollout. After a
// reverted upgrade, the old minor version must keep running, because it could not join the cluster again.
func preferOutdated(p *plan) *Action {
	p.prefer(func(m *state.Machine) bool { return !isRetained(m) })
	p.prefer(func(m *state.Machine) bool { return m.IsOutdated() && !m.IsHealthy() })
	p.prefer(func(m *state.Machine) bool { return m.IsOutdated() && !m.IsFullyJoined() })
	p.prefer((*state.Machine).IsOutdated)
	p.prefer(p.HasNewerMinor)
	return nil
}

// balanceFailureDomains adds to the emptiest failure domain and prefers to delete from the fullest.
func balanceFailureDomains(p *plan) *Action {
	if len(p.FailureDomains) == 0 {
		return nil
	}
	p.domain = p.emptiestDomain()
	p.prefer(p.isInRemovedDomain)
	fullest := p.fullestDomain()
	p.prefer(func(m *state.Machine) bool { return m.FailureDomain == fullest })
	return nil
}

// maxSurge returns how many Machines may exist in addition to replicas during a rollout.
func (p *plan) maxSurge() int {
	if p.Strategy == state.RecreateDeleteFirst && p.Replicas >= minDeleteFirstReplicas {
		return 0
	}
	return 1
}

// prefer narrows the candidates to those that match, unless none does.
func (p *plan) prefer(matches func(*state.Machine) bool) {
	if slices.ContainsFunc(p.candidates, matches) {
		p.candidates = slices.DeleteFunc(p.candidates, func(m *state.Machine) bool { return !matches(m) })
	}
}

// machineToDelete returns the oldest candidate, or nil if no Machine should be deleted.
func (p *plan) machineToDelete() *state.Machine {
	if p.intent != removeMachine || len(p.candidates) == 0 {
		return nil
	}
	return slices.MinFunc(p.candidates, func(a, b *state.Machine) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name))
	})
}

// isInRemovedDomain reports whether the Machine's failure domain is no longer available for control planes.
func (p *plan) isInRemovedDomain(m *state.Machine) bool {
	return !slices.Contains(p.FailureDomains, m.FailureDomain)
}

// emptiestDomain returns the failure domain with the fewest up-to-date Machines. Outdated Machines only break ties,
// because they will be deleted.
func (p *plan) emptiestDomain() string {
	return slices.MinFunc(p.FailureDomains, func(a, b string) int {
		if n := p.countInDomain(a, isRetained) - p.countInDomain(b, isRetained); n != 0 {
			return n
		}
		return p.countInDomain(a, anyMachine) - p.countInDomain(b, anyMachine)
	})
}

// fullestDomain returns the failure domain with the most Machines, among the domains that contain a candidate.
func (p *plan) fullestDomain() string {
	if len(p.candidates) == 0 {
		return ""
	}
	return slices.MaxFunc(p.candidates, func(a, b *state.Machine) int {
		return p.countInDomain(a.FailureDomain, anyMachine) - p.countInDomain(b.FailureDomain, anyMachine)
	}).FailureDomain
}

// countInDomain counts the matching Machines in a failure domain.
func (p *plan) countInDomain(domain string, matches func(*state.Machine) bool) int {
	n := 0
	for _, m := range p.machines {
		if m.FailureDomain == domain && matches(m) {
			n++
		}
	}
	return n
}

func isRetained(m *state.Machine) bool { return !m.IsOutdated() || m.InPlace }

func anyMachine(*state.Machine) bool { return true }

func hasDeleteAnnotation(m *state.Machine) bool { return m.HasDeleteAnnotation }
