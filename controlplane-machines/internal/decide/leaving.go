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
	// joinGrace is how long a call may take by which a machine asked to join before its token was revoked.
	joinGrace = time.Minute
	// askAgain is after what time etcd is asked once more to remove a member that is still there.
	askAgain = 30 * time.Second
	// askForAlive is the shortest pause between two questions which members are alive.
	askForAlive = 3 * time.Minute
)

// leaving are asked about each Machine that is being deleted, until one answers. What passes them all is made to leave.
func leaving() Chain {
	return Chain{
		{
			Name: "Hook", leaves: hook,
			Prevents: "a machine is let go before it is drained, or while somebody else still needs it",
			Waits:    []string{ReasonReleased, ReasonWaitingForDrain, ReasonWaitingForOtherHooks},
		},
		{
			Name: "NothingToLeave", leaves: nothingToLeave,
			Prevents: "a machine that holds nothing is never let go",
			Waits:    []string{ReasonWaitingForAPI},
		},
		{
			Name: "Left", leaves: left,
			Prevents: "a machine whose member has left is never let go",
		},
		{
			Name: "NotSeen", leaves: notSeen,
			Prevents: "a machine takes a vote with it that only etcd knows of",
			Waits:    []string{ReasonWaitingForJoin, ReasonWaitingForEtcd},
		},
		{
			Name: "Requested", leaves: requested,
			Prevents: "a member is asked to leave again and again, and one that is down keeps its vote for minutes",
			Waits:    []string{ReasonWaitingForLeave, ReasonWaitingForTurn},
		},
		{
			Name: "Successor", leaves: successor,
			Prevents: "the last copy of the data goes with its machine",
			Waits:    []string{ReasonWaitingForSuccessor},
		},
		{
			Name: "QuorumWithout", leaves: quorumWithout,
			Prevents: "the members that stay are no quorum",
			Waits:    []string{ReasonWaitingForQuorum},
		},
	}
}

// hook lets Cluster API and others finish, unless all ends: with our hook the machine ends.
func hook(p *plan, m *state.Machine) *Action {
	switch {
	case !m.Leave.Hook:
		return hold(m, ReasonReleased, "the machine is being terminated")
	case p.Deletion.Requested && p.Deletion.Workers == 0:
		return act(Release, m, ReasonClusterDeleted, "the cluster is being deleted: etcd ends with it")
	case !m.Leave.Drained:
		return hold(m, ReasonWaitingForDrain, "waiting for Cluster API to drain the Node and to detach its volumes")
	case len(m.Leave.OtherHooks) > 0:
		return hold(m, ReasonWaitingForOtherHooks, "waiting for other hooks: "+strings.Join(m.Leave.OtherHooks, ", "))
	default:
		return nil
	}
}

// nothingToLeave lets go what nobody needs, whoever answers. Every member is held while nobody can say what the others can do
// without: a load balancer that fails, a manager that has just started, and a cluster that is lost for good look the same
// from here.
func nothingToLeave(p *plan, m *state.Machine) *Action {
	switch {
	case !p.Etcd.Managed:
		return withoutEtcd(p, m)
	case !m.Data.Written && !m.MayVote() && m.Membership != state.Left:
		return release(m, ReasonNeverJoined, "the machine was never told how to join etcd")
	case !p.HasBegun() && !p.Current:
		return release(m, ReasonNeverJoined, "the machine has not started its cluster")
	case !p.Current:
		return hold(m, ReasonWaitingForAPI, "waiting for the API of the workload cluster to answer: until then nobody knows "+
			"whether etcd can do without this member")
	default:
		return nil
	}
}

// withoutEtcd keeps a controller for the API that it serves: the data are elsewhere.
func withoutEtcd(p *plan, m *state.Machine) *Action {
	switch {
	case !p.Current && m.WasMember:
		return hold(m, ReasonWaitingForAPI, "waiting for the API of the workload cluster to answer: until then nobody knows "+
			"whether this is the only controller that works. The data are not on it: if it is lost for good, let it go with "+
			"kubectl annotate machine "+m.Name+" "+contract.LeaveHookAnnotation+"-")
	case p.Current && !p.othersServe(m):
		return hold(m, ReasonWaitingForSuccessor,
			"it may be the only controller that works: another machine takes over first")
	default:
		return release(m, ReasonNoMembers, "k0s runs no etcd here: there is nothing to leave")
	}
}

// othersServe tells, where k0s runs no etcd, that another controller has been seen at work that does not go first. Without etcd k0s
// does not tell which of them work now.
func (p *plan) othersServe(m *state.Machine) bool {
	return slices.ContainsFunc(p.Machines, func(other state.Machine) bool {
		stays := !other.IsDeleting() || other.Leave.Hook && other.Name > m.Name
		return other.Name != m.Name && other.IsVoting() && other.Health != state.Unhealthy && stays
	})
}

func left(_ *plan, m *state.Machine) *Action {
	if m.Membership != state.Left && (m.Membership != state.NotSeen || !m.HasLeft) {
		return nil
	}
	return release(m, ReasonMemberLeft, "etcd member "+m.Name+" has left")
}

// notSeen finds out about a machine that has no EtcdMember. It may be a learner, or a voter whose API server never served;
// or it may become one until it is gone. So its token is revoked, and then etcd itself is asked.
func notSeen(p *plan, m *state.Machine) *Action {
	if m.Membership != state.NotSeen {
		return nil
	}
	if m.Leave.TokenRevoked.IsZero() {
		return act(RevokeToken, m, ReasonWaitingForJoin,
			"the machine was not seen as a member of etcd: revoking its join token, so that it does not become one now")
	}
	since := m.Leave.TokenRevoked.Add(joinGrace)
	if left := since.Sub(p.Now); left > 0 {
		step := hold(m, ReasonWaitingForJoin, "the machine may have asked to join etcd before its token was revoked")
		step.After = left
		return step
	}
	if list := p.Etcd.List; list.Answered.Before(since) {
		if list.Asked.Before(since) {
			return act(AskEtcd, m, ReasonWaitingForEtcd, "asking etcd for its members")
		}
		return hold(m, ReasonWaitingForEtcd, "waiting for a controller to say whether etcd has this machine as a "+
			"member: the service k0smotron-etcd on the others does")
	}
	if _, listed := p.Listed(m); !listed {
		return release(m, ReasonNeverJoined, "etcd says that the machine is no member")
	}
	return nil
}

// requested waits for k0s. A controller that starts again withdraws the request: then it is made again. One that is leaving by itself
// is left alone: of two removals at a time etcd answers one, and k0s's leader would wait for the other one for ever.
func requested(p *plan, m *state.Machine) *Action {
	switch {
	case !m.Leave.Asked:
		return turn(p, m)
	case m.Leave.Guarded && !m.Leave.Itself && m.Health == state.Unhealthy && p.canDoWithout(m):
		return act(Evict, m, ReasonLeaveRequested, "etcd member "+m.Name+" is down: it is removed at once")
	default:
		return hold(m, ReasonWaitingForLeave, fmt.Sprintf("waiting for etcd member %s to leave; k0s says: %s", m.Name,
			cmp.Or(m.Leave.Answer, "nothing yet")))
	}
}

// turn has members leave one after the other.
func turn(p *plan, m *state.Machine) *Action {
	for other := range p.Members() {
		if other.Name != m.Name && other.Leave.Asked {
			return hold(m, ReasonWaitingForTurn, "waiting for "+other.Name+" to leave: members leave etcd one at a time")
		}
	}
	own, _ := p.Listed(m)
	if list := p.Etcd.List; list.Removes != "" && list.Removes != own && list.Answered.Before(list.Asked) {
		return hold(m, ReasonWaitingForTurn, "waiting for the member at "+list.Removes+" to leave: members leave etcd one "+
			"at a time")
	}
	return nil
}

// deleteTheDead is safe advice in every state: a Machine that is deleted is held as long as etcd needs it.
const deleteTheDead = "delete the Machine of one that cannot be repaired, which then goes first"

// successor keeps two copies of the data, or one where one replica is wanted. Of a member that does not work it is enough
// that there is another one that does.
func successor(p *plan, m *state.Machine) *Action {
	needed := 1
	if m.Membership != state.NotSeen && m.Health != state.Unhealthy {
		needed = max(1, min(2, p.Replicas))
	}
	if p.healthyBeside(m) >= needed {
		return nil
	}
	message := "it is one of the last members of etcd that work: another machine takes over first"
	if slices.ContainsFunc(p.machines, func(other *state.Machine) bool { return other.Health == state.Unhealthy }) {
		message += ", and none joins while a member is down: repair it, or " + deleteTheDead
	}
	return hold(m, ReasonWaitingForSuccessor, message)
}

// canDoWithout tells that etcd works once a member has left.
func (p *plan) canDoWithout(m *state.Machine) bool {
	return p.QuorumWithout(m.Name).HasQuorum() || p.IsDispensable(m)
}

// quorumWithout judges what is left, whatever has led here.
func quorumWithout(p *plan, m *state.Machine) *Action {
	if p.canDoWithout(m) {
		return nil
	}
	// Others may vote whose API server is down. That is asked ever more rarely.
	asked := p.Etcd.List.Asked
	if !m.IsHealthy() && p.Now.Sub(asked) > max(askForAlive, asked.Sub(m.DeletingSince)) {
		return act(AskEtcd, m, ReasonWaitingForQuorum, "asking etcd which of its members are alive")
	}
	others := p.QuorumWithout(m.Name)
	return hold(m, ReasonWaitingForQuorum, fmt.Sprintf(
		"of the %d other voting members of etcd %d are known to be healthy, and %d are needed: waiting for them to recover; "+
			deleteTheDead,
		others.Voting, others.Healthy, others.Needed()))
}

// letGo makes a member leave: by its EtcdMember, or through a controller that sees it in etcd's own list.
func letGo(p *plan, m *state.Machine) *Action {
	if m.Membership != state.NotSeen {
		return act(RequestLeave, m, ReasonLeaveRequested, "asking etcd member "+m.Name+" to leave")
	}
	list := p.Etcd.List
	if left := list.Asked.Add(askAgain).Sub(p.Now); list.Removes != "" && (left > 0 || list.Answered.Before(list.Asked)) {
		step := hold(m, ReasonWaitingForLeave, "waiting for etcd to remove the member, which never served")
		step.After = max(left, 0)
		return step
	}
	step := act(AskEtcd, m, ReasonLeaveRequested, "etcd has the machine as a member that never served: it is removed")
	step.Address, _ = p.Listed(m)
	return step
}

// release removes what k0s wrote about the controller, as far as it is seen, and then lets the machine go.
func release(m *state.Machine, reason, why string) *Action {
	if m.Leave.Remains != (state.Remains{}) {
		return act(RemoveObjects, m, reason, why+": removing what k0s wrote about its controller")
	}
	return act(Release, m, reason, why)
}

func act(kind Kind, m *state.Machine, reason, message string) *Action {
	return &Action{Kind: kind, Machine: m.Name, Reason: reason, Message: message}
}

func hold(m *state.Machine, reason, message string) *Action { return act(Wait, m, reason, message) }
