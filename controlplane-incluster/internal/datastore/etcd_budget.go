// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"fmt"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// Restarts and membership changes do not use the eviction API, so they could overlap with a drain. Such a step therefore
// takes two reconciles. The first tightens the budget, and the second performs the step if the status of that budget
// shows that no eviction was granted in the meantime.

// planDisruptionBudget prevents evictions that would break quorum, and postpones p.EtcdStep until it is safe. The budget
// is safe whether or not that step succeeds. A single member has no budget, because it would block every drain.
func (e managedEtcd) planDisruptionBudget(p *plan.Plan, members []*state.Member) {
	target := memberAt(members, p.EtcdStep.Ordinal)
	postpone(p, podBlocker(p.EtcdStep.Kind, target, members))
	budget, cause := e.disruptionBudget(members, p.EtcdStep)
	var action plan.Action
	switch live := e.Etcd.DisruptionBudget; {
	case budget != nil:
		action = plan.Apply{Object: budget}
		postpone(p, e.budgetBlocker(p.EtcdStep.Kind, target, budget))
	case live != nil:
		action = plan.Delete{Object: live}
	default:
		return
	}
	p.Steps = append(p.Steps, plan.Step{
		Condition: condition, Event: plan.Because(cause), Actions: []plan.Action{action},
		// A rejected write must block only the steps that rely on the new budget, and never the recovery of quorum.
		Independent: p.EtcdStep.Kind != etcd.Promote && p.EtcdStep.Kind != etcd.Remove,
	})
}

// postpone replaces p.EtcdStep with a wait, unless waitingFor is empty.
func postpone(p *plan.Plan, waitingFor string) {
	if waitingFor != "" {
		p.EtcdStep.Kind = etcd.Wait
		p.EtcdStep.Message += "; waiting for " + waitingFor
	}
}

// stopsReadyMember reports whether a step reduces the number of ready members.
func stopsReadyMember(kind etcd.Kind, target *state.Member) bool {
	return (kind == etcd.Roll || kind == etcd.Remove) && target.Ready()
}

// podBlocker returns the change to a pod for which a step must wait, or "".
func podBlocker(kind etcd.Kind, target *state.Member, members []*state.Member) string {
	switch {
	case kind == etcd.Promote && target.NotRunning():
		return "its pod to run" // etcd would promote a learner that caught up before it was evicted.
	case stopsReadyMember(kind, target) && slices.ContainsFunc(members, func(m *state.Member) bool {
		return m != target && m.Entry != nil && m.RestartPending()
	}):
		return "the restart of another member"
	}
	return ""
}

// budgetBlocker returns the change to the budget or its status for which a step must wait, or "".
func (e managedEtcd) budgetBlocker(kind etcd.Kind, target *state.Member, budget *policyv1.PodDisruptionBudget) string {
	switch live := e.Etcd.DisruptionBudget; {
	case kind != etcd.Promote && !stopsReadyMember(kind, target):
	case live == nil || !equality.Semantic.DeepEqual(live.Spec.Selector, budget.Spec.Selector) ||
		!ptr.Equal(live.Spec.MinAvailable, budget.Spec.MinAvailable):
		return "PodDisruptionBudget " + budget.Name + " to be updated"
	case kind == etcd.Promote, live.Status.ObservedGeneration == 0: // A budget without a status has granted no eviction.
	case len(live.Status.DisruptedPods) > 0 || live.Status.CurrentHealthy < budget.Spec.MinAvailable.IntVal:
		return "evicted etcd pods to be ready again"
	}
	return ""
}

// disruptionBudget returns the budget for the time before and after step, or nil, and the explanation for its Event.
func (e managedEtcd) disruptionBudget(members []*state.Member, step etcd.Step) (*policyv1.PodDisruptionBudget, string) {
	voters := slices.DeleteFunc(slices.Clone(members), func(m *state.Member) bool { return !e.mayVote(m, step) })
	switch {
	case len(voters) <= 1:
		return nil, "etcd has a single voting member"
	case e.EtcdScaledToZero():
		return nil, "the control plane is scaled to zero"
	}
	required := requiredPods(voters, step)
	if live := e.Etcd.DisruptionBudget; !e.MembersListed() && live != nil && live.Spec.MinAvailable != nil {
		// A member whose objects were deleted still votes, so only the member list can justify a lower number.
		required = max(required, live.Spec.MinAvailable.IntValue())
	}
	pods := make([]string, 0, len(voters))
	for _, m := range voters {
		pods = append(pods, e.Names().EtcdMember(m.Ordinal))
	}
	budget := desired.EtcdDisruptionBudget(e.Names(), pods, required)
	cause := fmt.Sprintf("%d of %d etcd pods must remain available", required, len(pods))
	if e.hasUnreadyVoter(members, step) {
		// Quorum can depend on a pod that is not ready yet, for example just after its promotion.
		budget.Spec.UnhealthyPodEvictionPolicy = new(policyv1.IfHealthyBudget)
		cause += ", and the budget also protects pods that are not ready"
	}
	return budget, cause
}

// requiredPods returns how many pods must be ready. The pod of a member that is being removed or restarted remains ready
// for a few seconds, so it is required in addition to a quorum.
func requiredPods(voters []*state.Member, step etcd.Step) int {
	leaving, restarting := 0, 0
	for _, m := range voters {
		switch isTarget := step.Ordinal == m.Ordinal; {
		case m.Leaving(), isTarget && step.Kind == etcd.Remove:
			leaving++
		case m.RestartPending(), isTarget && stopsReadyMember(step.Kind, m):
			restarting++
		}
	}
	return min(len(voters), quorum.Votes{Voting: len(voters) - leaving}.Needed()+leaving+restarting)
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
