// SPDX-License-Identifier: Apache-2.0

// Package decide selects the action of one reconcile: create, update or delete a Machine, remove an etcd member, or
// wait. [Decide] is a pure function of the state. A simulator tests it against random failures of machines, etcd,
// networks and managers.
//
// # Checks
//
// [Checks] is an ordered list. Each check either returns an action, which ends the decision, or refines the plan.
//
//   - machine_deletion.go: when a deleted Machine may leave etcd and be terminated
//   - scale.go: whether to add or remove a Machine, and which one
//   - preflight.go: why scaling or a rollout must wait
//   - missing_machines.go: controllers and etcd members that have no Machine
//   - remediation.go: when an unhealthy Machine is replaced
//   - in_place_start.go: when an in-place update starts, and on which Machine
//   - in_place_progress.go: when an in-place update completes, fails or is canceled
//
// # Unreachable does not mean failed
//
// An unreachable cluster never causes a creation, deletion or termination. Quorum is evaluated immediately before a
// member is removed, regardless of why its Machine was deleted.
//
// # Name reservation
//
// One reconcile reserves the name of a new Machine, and the next one creates the objects. A retried or interrupted
// reconcile therefore continues with the same Machine and cannot create a duplicate.
//
// # One change at a time
//
// No member is added or removed while a Machine is joining or being deleted. There are two exceptions: a deleted
// Machine that is waiting for a replacement gets one, and a Machine that never joined can be deleted.
package decide

import (
	"slices"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// Check is one step of the decision.
type Check struct {
	// Name identifies the check in tests and documentation.
	Name string
	// Prevents describes the failure that would occur without the check.
	Prevents string
	// WaitReasons lists the reasons of the Wait actions that the check can return.
	WaitReasons []string
	// forDeleted evaluates a Machine that is being deleted.
	forDeleted func(*plan, *state.Machine) *Action
	// run evaluates the control plane and may modify the plan.
	run func(*plan) *Action
}

// Chain is an ordered list of checks.
type Chain []Check

// Checks returns all checks. Their order is significant.
func Checks() Chain {
	return slices.Concat(
		deletionChecks(),
		prerequisiteChecks(),
		scaleChecks(),
		cleanupChecks(),
		progressChecks(),
		safetyChecks(),
		updateChecks(),
	)
}

// Decide returns the next action for a control plane.
func Decide(s *state.State) Action { return Checks().Decide(s) }

// Decide runs the checks in order, first for each deleted Machine and then for the control plane.
func (c Chain) Decide(s *state.State) Action {
	p := newPlan(s)
	for i := range s.Machines {
		m := &s.Machines[i]
		if !m.IsDeleting() || m.IsPartial() {
			continue
		}
		step := c.decideDeletion(p, m)
		if step.Mutates() {
			return step
		}
		p.pendingDeletions = append(p.pendingDeletions, step)
	}
	action := c.decideControlPlane(p)
	for _, step := range p.pendingDeletions {
		if step.RequeueAfter > 0 && (action.RequeueAfter == 0 || step.RequeueAfter < action.RequeueAfter) {
			action.RequeueAfter = step.RequeueAfter
		}
	}
	return action
}

func (c Chain) decideControlPlane(p *plan) Action {
	for _, check := range c {
		if check.run == nil {
			continue
		}
		if action := check.run(p); action != nil {
			return *action
		}
	}
	return p.intendedAction()
}

// DeletionStep returns the next action for a Machine that is being deleted, or the reason why it must wait.
func DeletionStep(s *state.State, m *state.Machine) Action {
	return Checks().decideDeletion(newPlan(s), m)
}

func (c Chain) decideDeletion(p *plan, m *state.Machine) Action {
	for _, check := range c {
		if check.forDeleted == nil {
			continue
		}
		if action := check.forDeleted(p, m); action != nil {
			return *action
		}
	}
	return *removeMember(p, m)
}
