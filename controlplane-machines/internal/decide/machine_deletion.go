// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// joinGracePeriod is how long a join request can remain in flight after its token was revoked.
	joinGracePeriod = time.Minute
	// removalRetryInterval is the delay before the removal of a member by address is retried.
	removalRetryInterval = 30 * time.Second
	// minLivenessInterval is the minimum time between two queries for the liveness of the members.
	minLivenessInterval = 3 * time.Minute
)

// deletionChecks run for each Machine that is being deleted. If none returns an action, its etcd member is removed.
func deletionChecks() Chain {
	return Chain{
		{
			Name: "Hook", forDeleted: waitForHooks,
			Prevents:    "a Machine is terminated before it is drained, or before other hooks finish",
			WaitReasons: []string{ReasonReleased, ReasonWaitingForDrain, ReasonWaitingForOtherHooks},
		},
		{
			Name: "NonMember", forDeleted: releaseNonMember,
			Prevents:    "a Machine without an etcd member is never terminated",
			WaitReasons: []string{ReasonWaitingForAPI},
		},
		{
			Name: "Left", forDeleted: releaseIfLeft,
			Prevents: "a Machine whose member has left is never terminated",
		},
		{
			Name: "Unregistered", forDeleted: resolveUnregistered,
			Prevents:    "a voter without an EtcdMember is terminated without leaving etcd",
			WaitReasons: []string{ReasonWaitingForJoin, ReasonWaitingForEtcd},
		},
		{
			Name: "LeaveInProgress", forDeleted: waitForLeave,
			Prevents:    "a removal is requested repeatedly, and a failed member keeps its vote for minutes",
			WaitReasons: []string{ReasonWaitingForLeave, ReasonWaitingForOtherMember},
		},
		{
			Name: "Replacement", forDeleted: requireReplacement,
			Prevents:    "the last copy of the data is deleted with its Machine",
			WaitReasons: []string{ReasonWaitingForReplacement},
		},
		{
			Name: "Quorum", forDeleted: requireQuorum,
			Prevents:    "the remaining members lose quorum",
			WaitReasons: []string{ReasonWaitingForQuorum},
		},
	}
}

// waitForHooks waits for the drain and for other pre-terminate hooks, unless the whole cluster is being deleted.
func waitForHooks(p *plan, m *state.Machine) *Action {
	switch {
	case !m.Leave.HasHook:
		return blockDeletion(m, ReasonReleased, "The machine is being terminated")
	case p.Deletion.Requested && p.Deletion.Workers == 0:
		return memberAction(Release, m, ReasonClusterDeleted, "The whole cluster is being deleted")
	case !m.Leave.Drained:
		return blockDeletion(m, ReasonWaitingForDrain, "Waiting for Cluster API to drain the Node and detach its volumes")
	case len(m.Leave.OtherHooks) > 0:
		return blockDeletion(m, ReasonWaitingForOtherHooks, "Waiting for other pre-terminate hooks: "+
			strings.Join(m.Leave.OtherHooks, ", "))
	default:
		return nil
	}
}

// releaseNonMember releases a Machine that cannot be an etcd member. All other Machines wait while the workload
// cluster is unreachable, because a failed load balancer, a manager restart and a lost cluster are indistinguishable.
func releaseNonMember(p *plan, m *state.Machine) *Action {
	switch {
	case !p.Etcd.Managed:
		return releaseWithExternalStorage(p, m)
	case !m.Bootstrap.Written && !m.MayVote() && m.Membership != state.Left:
		return release(m, ReasonNeverJoined, "The machine never received bootstrap data")
	case !p.MayBeInitialized() && !p.Reachable:
		return release(m, ReasonNeverJoined, "The machine never initialized the cluster")
	case !p.Reachable:
		return blockDeletion(
			m,
			ReasonWaitingForAPI,
			"Waiting for the workload cluster to become reachable, to verify that etcd "+
				"keeps quorum without this member",
		)
	default:
		return nil
	}
}

// releaseWithExternalStorage releases a Machine once another controller can serve the API. The Machine stores no
// cluster data.
func releaseWithExternalStorage(p *plan, m *state.Machine) *Action {
	switch {
	case !p.Reachable && m.WasMember:
		return blockDeletion(
			m,
			ReasonWaitingForAPI,
			"Waiting for the workload cluster to become reachable, because this may be "+
				"the only healthy controller. The machine stores no cluster data. If it is permanently lost, run: kubectl "+
				"annotate machine "+m.Name+" "+contract.LeaveHookAnnotation+"-"+namespaceFlag(m),
		)
	case p.Reachable && !p.hasOtherController(m):
		return blockDeletion(m, ReasonWaitingForReplacement,
			"Waiting for a replacement, because this may be the only healthy controller")
	default:
		return release(m, ReasonNoMembers, "The cluster uses external storage, so there is no etcd member to remove")
	}
}

// hasOtherController reports whether another controller has been observed running and will outlive m. With external
// storage, k0s does not report which controllers are currently healthy.
func (p *plan) hasOtherController(m *state.Machine) bool {
	return slices.ContainsFunc(p.Machines, func(other state.Machine) bool {
		outlives := !other.IsDeleting() || other.Leave.HasHook && other.Name > m.Name
		return other.Name != m.Name && other.IsVoting() && other.Health != state.Unhealthy && outlives
	})
}

func releaseIfLeft(_ *plan, m *state.Machine) *Action {
	if m.Membership != state.Left && (m.Membership != state.Unregistered || !m.HasLeft) {
		return nil
	}
	return release(m, ReasonMemberLeft, "etcd member "+m.Name+" has left")
}

// resolveUnregistered determines whether a Machine without an EtcdMember is in etcd. It may be a learner, or a voter
// whose API server never started, or it may still join. The check revokes the join token and then queries etcd.
func resolveUnregistered(p *plan, m *state.Machine) *Action {
	if m.Membership != state.Unregistered {
		return nil
	}
	if m.Leave.TokenRevoked.IsZero() {
		return memberAction(RevokeToken, m, ReasonWaitingForJoin,
			"Revoking the join token of Machine "+m.Name+", so that it cannot join etcd while it is being deleted")
	}
	since := m.Leave.TokenRevoked.Add(joinGracePeriod)
	if left := since.Sub(p.Now); left > 0 {
		step := blockDeletion(
			m,
			ReasonWaitingForJoin,
			"Waiting for any join request from before the token revocation to complete",
		)
		step.RequeueAfter = left
		return step
	}
	if list := p.Etcd.List; list.AsOf.Before(since) {
		if list.RequestedAt.Before(since) {
			return memberAction(QueryEtcd, m, ReasonWaitingForEtcd, "Requesting the etcd member list")
		}
		return blockDeletion(
			m,
			ReasonWaitingForEtcd,
			"Waiting for the k0smotron-etcd service on another controller to report "+
				"the etcd member list",
		)
	}
	if _, listed := p.FindPeer(m); !listed {
		return release(m, ReasonNeverJoined, "The machine is not in the etcd member list")
	}
	return nil
}

// waitForLeave waits for k0s to complete a requested removal. A restarting controller clears the request, which is
// then repeated. A member that is removing itself is not evicted: etcd responds to only one of two concurrent
// removals, and the k0s leader would wait for the other forever.
func waitForLeave(p *plan, m *state.Machine) *Action {
	switch {
	case !m.Leave.Requested:
		return waitForOtherMember(p, m)
	case m.Leave.Graceful && !m.Leave.RemovingItself && m.Health == state.Unhealthy && p.keepsQuorumWithout(m):
		return memberAction(Evict, m, ReasonLeaveRequested, "Removing etcd member "+m.Name+
			" without a grace period because it is down")
	default:
		return blockDeletion(
			m,
			ReasonWaitingForLeave,
			fmt.Sprintf("Waiting for etcd member %s to leave; k0s status: %s", m.Name,
				cmp.Or(m.Leave.Message, "not reported yet")),
		)
	}
}

// waitForOtherMember ensures that members leave one at a time.
func waitForOtherMember(p *plan, m *state.Machine) *Action {
	for other := range p.Members() {
		if other.Name != m.Name && other.Leave.Requested {
			return blockDeletion(m, ReasonWaitingForOtherMember, "Waiting for etcd member "+other.Name+" to leave first")
		}
	}
	own, _ := p.FindPeer(m)
	if list := p.Etcd.List; list.RemoveAddress != "" && list.RemoveAddress != own && list.AsOf.Before(list.RequestedAt) {
		return blockDeletion(
			m,
			ReasonWaitingForOtherMember,
			"Waiting for the etcd member at "+list.RemoveAddress+" to leave first",
		)
	}
	return nil
}

// deleteFailedAdvice is safe in every state, because a deleted Machine is not terminated while etcd needs it.
const deleteFailedAdvice = "Repair the unhealthy members. If a member cannot be repaired, delete its Machine, which " +
	"is then removed first"

// requireReplacement keeps two healthy copies of the data, or one if there is a single replica. Removing an unhealthy
// member requires only one other healthy member.
func requireReplacement(p *plan, m *state.Machine) *Action {
	needed := 1
	if m.Membership != state.Unregistered && m.Health != state.Unhealthy {
		needed = max(1, min(2, p.Replicas))
	}
	if p.countOtherHealthy(m) >= needed {
		return nil
	}
	message := "Waiting for a replacement, because too few other etcd members are healthy"
	if slices.ContainsFunc(p.machines, func(other *state.Machine) bool { return other.Health == state.Unhealthy }) {
		message += ". No Machine can join while a member is down. " + deleteFailedAdvice
	}
	return blockDeletion(m, ReasonWaitingForReplacement, message+p.describeRestarts(m))
}

// keepsQuorumWithout reports whether etcd has quorum after the member leaves.
func (p *plan) keepsQuorumWithout(m *state.Machine) bool {
	return p.QuorumWithout(m.Name).HasQuorum() || p.IsDispensable(m)
}

// requireQuorum blocks a removal that would break quorum, regardless of why the Machine was deleted.
func requireQuorum(p *plan, m *state.Machine) *Action {
	if p.keepsQuorumWithout(m) {
		return nil
	}
	// Members whose API server is down may still vote, so query etcd directly, with exponential backoff.
	lastQuery := p.Etcd.List.RequestedAt
	if !m.IsHealthy() && p.Now.Sub(lastQuery) > max(minLivenessInterval, lastQuery.Sub(m.DeletingSince)) {
		return memberAction(QueryEtcd, m, ReasonWaitingForQuorum, "Checking which etcd members are alive")
	}
	others := p.QuorumWithout(m.Name)
	return blockDeletion(m, ReasonWaitingForQuorum, fmt.Sprintf(
		"Removing this member would break etcd quorum (%d other voters, %d healthy, %d required). "+deleteFailedAdvice,
		others.Voting, others.Healthy, others.Needed())+p.describeRestarts(m))
}

// removeMember removes a member through its EtcdMember or, if it has none, by its peer address.
func removeMember(p *plan, m *state.Machine) *Action {
	if m.Membership != state.Unregistered {
		return memberAction(RequestLeave, m, ReasonLeaveRequested, "Removing etcd member "+m.Name+
			" because its Machine is being deleted")
	}
	list := p.Etcd.List
	if left := list.RequestedAt.Add(removalRetryInterval).
		Sub(p.Now); list.RemoveAddress != "" &&
		(left > 0 || list.AsOf.Before(list.RequestedAt)) {
		step := blockDeletion(m, ReasonWaitingForLeave, "Waiting for etcd to remove the unregistered member")
		step.RequeueAfter = max(left, 0)
		return step
	}
	step := memberAction(QueryEtcd, m, ReasonLeaveRequested, "Removing the unregistered etcd member of Machine "+m.Name+
		" because the Machine is being deleted")
	step.Address, _ = p.FindPeer(m)
	return step
}

// release deletes the controller's remaining k0s objects, and then allows the machine to be terminated.
func release(m *state.Machine, reason, explanation string) *Action {
	if m.Leave.Objects != (state.K0sObjectNames{}) {
		return memberAction(RemoveObjects, m, reason, explanation+"; deleting the k0s objects of controller "+m.Name)
	}
	return memberAction(Release, m, reason, explanation)
}

func memberAction(kind Kind, m *state.Machine, reason, message string) *Action {
	return &Action{Kind: kind, Machine: m.Name, Reason: reason, Message: message}
}

func blockDeletion(m *state.Machine, reason, message string) *Action {
	return memberAction(Wait, m, reason, message)
}
