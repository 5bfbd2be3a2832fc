// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// intent is the change that the replica count and the outdated Machines call for.
type intent int

const (
	noChange intent = iota
	addMachine
	removeMachine
	updateMachine
)

// plan is the state together with the intermediate results of the checks.
type plan struct {
	*state.State

	intent intent
	// machines are the existing Machines that are not being deleted.
	machines []*state.Machine
	// upToDate is the number of machines that match the spec.
	upToDate int
	// inPlace are the outdated machines that are updated in place.
	inPlace []*state.Machine
	// candidates are the machines that may be selected for deletion.
	candidates []*state.Machine
	// domain is the failure domain of the next Machine.
	domain string
	// pendingDeletions contains the Wait action of each Machine that is being deleted.
	pendingDeletions []Action
}

func newPlan(s *state.State) *plan {
	p := &plan{State: s, machines: make([]*state.Machine, 0, len(s.Machines))}
	for i := range s.Machines {
		m := &s.Machines[i]
		if m.IsPartial() || m.IsDeleting() {
			continue
		}
		p.machines = append(p.machines, m)
		if !m.IsOutdated() {
			p.upToDate++
		}
		if m.InPlace {
			p.inPlace = append(p.inPlace, m)
		}
	}
	p.candidates = slices.Clone(p.machines)
	if len(s.FailureDomains) > 0 {
		p.domain = s.FailureDomains[0]
	}
	return p
}

// retained returns the number of machines that need no replacement.
func (p *plan) retained() int { return p.upToDate + len(p.inPlace) }

// nextRole returns the role of the next Machine.
func (p *plan) nextRole() state.Role {
	if p.MayBeInitialized() {
		return state.Joining
	}
	return state.First
}

// willComplete reports whether a partially created machine can become the next Machine.
func (p *plan) willComplete(m *state.Machine) bool {
	return p.intent == addMachine && m.Name == p.NextMachine && !m.IsOutdated() && (m.Role == "" || m.Role == p.nextRole())
}

// findRemaining returns a matching Machine other than the one selected for deletion.
func (p *plan) findRemaining(matches func(*state.Machine) bool) (*state.Machine, bool) {
	target := p.machineToDelete()
	i := slices.IndexFunc(p.machines, func(m *state.Machine) bool { return m != target && matches(m) })
	if i < 0 {
		return nil, false
	}
	return p.machines[i], true
}

// intendedAction returns the action to take when all checks have passed.
func (p *plan) intendedAction() Action {
	switch p.intent {
	case addMachine:
		return p.create()
	case removeMachine:
		return *deleteAction(p.machineToDelete().Name, p.reason(), p.describeIntent())
	case updateMachine:
		return p.startUpdate()
	default:
		return Action{Kind: Nothing, Reason: ReasonUpToDate, Message: "No change is needed: " + p.describeReplicas()}
	}
}

func (p *plan) create() Action {
	action := Action{
		Kind: Create, Reason: p.reason(), Message: p.describeIntent(), Role: p.nextRole(), FailureDomain: p.domain,
		Replacements: p.replacements(),
	}
	nameUsed := slices.ContainsFunc(p.Machines, func(m state.Machine) bool {
		return m.Name == p.NextMachine && !m.IsPartial()
	}) || slices.ContainsFunc(p.Unclaimed, func(child state.Unclaimed) bool { return child.Name == p.NextMachine })
	if p.NextMachine == "" || nameUsed {
		action.Message += "; reserving its name first"
		return action
	}
	action.Machine, action.Message = p.NextMachine, p.describeCreate("Machine "+p.NextMachine)
	return action
}

// reason returns the reason of a Create or Delete action.
func (p *plan) reason() string {
	switch {
	case p.nextRole() == state.First:
		return ReasonInitializing
	case p.retained() < len(p.machines):
		return ReasonRollingOut
	case p.intent == removeMachine:
		return ReasonScalingDown
	default:
		return ReasonScalingUp
	}
}

// describeIntent returns the message for the intended change, or "" if there is none.
func (p *plan) describeIntent() string {
	switch p.intent {
	case addMachine:
		return p.describeCreate("a Machine")
	case removeMachine:
		return "Deleting Machine " + p.machineToDelete().Name + describeSelection(
			p.machineToDelete(),
		) + ": " + p.describeReplicas()
	case updateMachine:
		return "Updating Machine " + p.machineToUpdate().Name + " in place to k0s " + p.Updates.Release.Release() + ": " +
			p.describeReplicas()
	default:
		return ""
	}
}

func (p *plan) describeCreate(machine string) string {
	purpose := " to scale up"
	switch {
	case p.retained() < len(p.machines):
		purpose = " to replace an outdated Machine"
	case p.nextRole() == state.First && len(p.machines) == 0:
		purpose = " to initialize the cluster"
	}
	return "Creating " + machine + p.describeDomain() + purpose + ": " + p.describeReplicas() + p.describeFallback()
}

func (p *plan) describeDomain() string {
	if p.domain == "" {
		return ""
	}
	return " in failure domain " + p.domain
}

func (p *plan) describeReplicas() string {
	return fmt.Sprintf("%d desired, %d current, %d up to date", p.Replicas, len(p.machines), p.upToDate)
}

// describeFallback returns a note if RecreateDeleteFirst falls back to Recreate.
func (p *plan) describeFallback() string {
	if p.Strategy != state.RecreateDeleteFirst || p.maxSurge() == 0 || p.upToDate == len(p.machines) {
		return ""
	}
	return fmt.Sprintf(" (%s requires %d replicas, so the new Machine is created first)",
		state.RecreateDeleteFirst, minDeleteFirstReplicas)
}

func describeSelection(m *state.Machine) string {
	switch {
	case m.HasDeleteAnnotation && m.IsOutdated():
		return " (marked for deletion; outdated: " + strings.Join(m.Outdated, ", ") + ")"
	case m.HasDeleteAnnotation:
		return " (marked for deletion)"
	case m.IsOutdated():
		return " (outdated: " + strings.Join(m.Outdated, ", ") + ")"
	default:
		return ""
	}
}

func deleteAction(name, reason, message string) *Action {
	return &Action{Kind: Delete, Machine: name, Reason: reason, Message: message}
}

// wait returns a Wait action whose message includes the next step.
func (p *plan) wait(reason, message string) *Action { return p.waitFor(0, reason, message) }

func (p *plan) waitFor(after time.Duration, reason, message string) *Action {
	if step := p.describeIntent(); step != "" {
		message += "; next step: " + step
	}
	return &Action{Kind: Wait, Reason: reason, Message: message, RequeueAfter: max(after, 0)}
}

// isOverdue reports whether the join timeout of a Machine has expired.
func (p *plan) isOverdue(m *state.Machine) bool {
	return !m.Bootstrap.ConsumedAt.IsZero() && p.JoinTimeLeft(m) <= 0
}

// mayBeHealthy reports whether m is a voter that is not known to be down.
func mayBeHealthy(m state.Machine) bool { return m.IsVoting() && m.Health != state.Unhealthy }

// hasMachine reports whether any Machine exists, including Machines that are being deleted.
func (p *plan) hasMachine() bool {
	return slices.ContainsFunc(p.Machines, func(m state.Machine) bool { return !m.IsPartial() })
}

// isSuperseded reports whether a Machine that has not joined is outdated, or is surplus and not yet provisioned. In
// the second case, a delete annotation on another Machine takes precedence.
func (p *plan) isSuperseded(m *state.Machine) bool {
	switch {
	case !m.IsNotJoined() || m.Membership == state.Left:
		return false
	case m.IsOutdated():
		return true
	case m.Bootstrap.ConsumedAt.IsZero() && p.intent == removeMachine && p.retained() == len(p.machines):
		return m.HasDeleteAnnotation || !slices.ContainsFunc(p.machines, hasDeleteAnnotation)
	default:
		return false
	}
}

// needsReplacement reports whether the deletion of m is waiting for a replacement. It returns false while the health
// of a voter is unknown, as after a manager restart.
func (p *plan) needsReplacement(m *state.Machine) bool {
	undecided := p.Etcd.Managed && slices.ContainsFunc(p.Machines, func(m state.Machine) bool {
		return m.IsVoting() && m.Health == state.HealthUnknown
	})
	return p.MayBeInitialized() && !undecided && slices.ContainsFunc(p.pendingDeletions, func(step Action) bool {
		return step.Machine == m.Name && step.Reason == ReasonWaitingForReplacement
	})
}

// countOtherHealthy counts the healthy members other than m that are not about to restart.
func (p *plan) countOtherHealthy(m *state.Machine) int {
	count := 0
	for i := range p.Machines {
		if other := &p.Machines[i]; other.Name != m.Name && other.IsStable() {
			count++
		}
	}
	return count
}

// isRemovable reports whether a member is down and not yet leaving. Removing it is safe: etcd is responding, so the
// other members already have quorum.
func isRemovable(m *state.Machine) bool {
	return m.MayVote() && !m.Leave.Requested && m.Health == state.Unhealthy
}

func names(machines []state.Machine) string {
	list := make([]string, len(machines))
	for i := range machines {
		list[i] = machines[i].Name
	}
	return strings.Join(list, ", ")
}

// formatMinutes formats whole minutes as "15 minutes", and other durations in Go's notation.
func formatMinutes(d time.Duration) string {
	if d%time.Minute != 0 || d == time.Minute {
		return d.String()
	}
	return fmt.Sprintf("%d minutes", int(d.Minutes()))
}

func deleteCommand(m *state.Machine) string {
	return "kubectl delete machine " + m.Name + namespaceFlag(m)
}

// namespaceFlag keeps a suggested command from affecting a Machine of the same name in the user's current namespace.
func namespaceFlag(m *state.Machine) string {
	if m.Object == nil || m.Object.Namespace == "" {
		return ""
	}
	return " -n " + m.Object.Namespace
}
