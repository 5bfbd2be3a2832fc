// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"fmt"
	"slices"

	policyv1 "k8s.io/api/policy/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// planDisruptionBudget prevents evictions that would break quorum. The budget is written before p.EtcdStep, and is safe
// whether or not that step succeeds. A single member has no budget, because it would block every drain of its Node.
func (e managedEtcd) planDisruptionBudget(p *plan.Plan, members []*state.Member) {
	var pods []string
	leaving := 0
	for _, m := range members {
		if !e.mayVote(m, p.EtcdStep) {
			continue
		}
		pods = append(pods, e.Names().EtcdMember(m.Ordinal))
		if m.Leaving() || p.EtcdStep.Kind == etcd.Remove && p.EtcdStep.Ordinal == m.Ordinal {
			leaving++
		}
	}
	// A rejected write must block only the steps that rely on the new budget, and never the recovery of quorum.
	independent := p.EtcdStep.Kind != etcd.Promote && p.EtcdStep.Kind != etcd.Remove
	add := func(cause string, action plan.Action) {
		p.Steps = append(p.Steps, plan.Step{
			Condition: condition, Independent: independent, Event: plan.Because(cause), Actions: []plan.Action{action},
		})
	}
	live := e.Etcd.DisruptionBudget
	if len(pods) <= 1 {
		if live != nil {
			add("etcd has a single voting member", plan.Delete{Object: live})
		}
		return
	}
	// The pod of a removed member remains ready for a few seconds, so it is required in addition to a quorum of the others.
	required := quorum.Votes{Voting: len(pods) - leaving}.Needed() + leaving
	if !e.MembersListed() && live != nil && live.Spec.MinAvailable != nil {
		// A member whose objects were deleted still votes, so only the member list can justify a lower number.
		required = max(required, live.Spec.MinAvailable.IntValue())
	}
	budget := desired.EtcdDisruptionBudget(e.Names(), pods, required)
	cause := fmt.Sprintf("%d of %d etcd pods must remain available", required, len(pods))
	if e.hasUnreadyVoter(members, p.EtcdStep) {
		// Quorum can depend on a pod that is not ready yet, for example just after its promotion.
		budget.Spec.UnhealthyPodEvictionPolicy = new(policyv1.IfHealthyBudget)
		cause += ", and the budget also protects pods that are not ready"
	}
	add(cause, plan.Apply{Object: budget})
}

// hasUnreadyVoter reports whether the pod of a voter is not ready while another one is. If no pod is ready, etcd is
// already down, and blocking drains would not help.
func (e managedEtcd) hasUnreadyVoter(members []*state.Member, step etcd.Step) bool {
	return slices.ContainsFunc(members, (*state.Member).Ready) &&
		slices.ContainsFunc(members, func(m *state.Member) bool { return e.mayVote(m, step) && !m.Ready() })
}

// mayVote reports whether a member can be a voter before or after step. Including a learner only makes the budget
// stricter, because the pod of a learner is never ready.
func (e managedEtcd) mayVote(m *state.Member, step etcd.Step) bool {
	if !e.MembersListed() {
		return !m.Stopped() && m.Volume.State != state.VolumeRestoring
	}
	return m.Entry != nil && (!m.Entry.Learner || step.Kind == etcd.Promote && step.Ordinal == m.Ordinal)
}
