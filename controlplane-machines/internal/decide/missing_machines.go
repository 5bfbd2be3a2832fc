// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// restoreAdvice is safe whether or not a restore is in progress.
const restoreAdvice = "Do not delete this Cluster or its etcd members. Pause the Cluster, then restore or recreate " +
	"the Machines; see " + docs.MachinesMissing

// requireAllMachines blocks changes while controllers appear to have lost their Machines, as during a restore or after
// the restore of a backup that predates a rollout.
func requireAllMachines(p *plan) *Action {
	var signs []string
	voters := len(slices.DeleteFunc(slices.Clone(p.machines), func(m *state.Machine) bool { return !m.IsVoting() }))
	for _, child := range p.Unclaimed {
		if child.Provisioned || voters == 0 {
			signs = append(signs, child.Kind+" "+child.Name)
		}
	}
	running := slices.DeleteFunc(slices.Clone(p.OrphanedMembers), func(m state.Machine) bool {
		return !mayBeHealthy(m) || m.ReportedHealth == state.Unhealthy || m.Leave.Requested
	})
	if p.MayBeInitialized() && p.hasMachine() && len(running) > 0 && (voters < p.Replicas || voters <= len(running)) {
		signs = append(signs, "etcd members "+names(running))
	}
	if p.SurplusLeases > 0 {
		signs = append(signs, fmt.Sprintf("%d of the controller leases", p.SurplusLeases))
	}
	if len(signs) == 0 {
		return nil
	}
	return &Action{Kind: Wait, Reason: ReasonMachinesMissing, Message: "No Machine exists for " +
		strings.Join(signs, " and ") + ", so no Machine is created or deleted. " + restoreAdvice}
}

// removeOrphanedMembers removes failed etcd members that have no Machine, and EtcdMembers that etcd does not list. Any
// other orphaned member blocks changes, because an operator may have joined it manually. The check is skipped if the
// cluster is not initialized or has no Machines.
func removeOrphanedMembers(p *plan) *Action {
	if !p.MayBeInitialized() || !p.hasMachine() {
		return nil
	}
	list := p.Etcd.List
	removing := list.RemoveAddress != "" && list.AsOf.Before(list.RequestedAt)
	for i := range p.OrphanedMembers {
		switch m := &p.OrphanedMembers[i]; {
		case m.Membership == state.Left:
			return memberAction(RemoveObjects, m, ReasonMemberLeft, "Deleting the k0s objects of controller "+m.Name+
				", which is not an etcd member")
		case isRemovable(m):
			return memberAction(RequestLeave, m, ReasonOrphanedMember,
				"Removing etcd member "+m.Name+" because it is down and has no Machine")
		case list.RequestedAt.Before(m.UnverifiedSince) && !removing:
			return memberAction(QueryEtcd, m, ReasonOrphanedMember, "Checking whether "+m.Name+" is an etcd member")
		}
	}
	for i := range p.OrphanedMembers {
		if m := &p.OrphanedMembers[i]; m.MayVote() {
			return p.wait(ReasonOrphanedMember, p.orphanedMemberMessage(m))
		}
	}
	return nil
}

// orphanedMemberMessage suggests removing a member only if all replicas are healthy and form a quorum by themselves.
func (p *plan) orphanedMemberMessage(m *state.Machine) string {
	message := "etcd member " + m.Name + " has no Machine"
	switch healthy := p.countOtherHealthy(m); {
	case !m.UnverifiedSince.IsZero():
		return "EtcdMember " + m.Name + " has no Machine and no status; waiting for the etcd member list"
	case m.Leave.Requested:
		return message + " and is leaving"
	case m.ReportedHealth == state.Unhealthy:
		return message + " and is down; it is removed unless it recovers within 5 minutes"
	case !m.IsVoting() || healthy < p.Replicas || 2*healthy <= p.QuorumWithout("").Voting:
		return message + ". " + restoreAdvice
	default:
		return message + ". If its Machine cannot be restored and the member is not needed, run in the workload " +
			"cluster: kubectl patch etcdmember " + m.Name + ` --type=merge -p '{"spec":{"leave":true}}'`
	}
}

// membersLostMessage distinguishes a cluster that runs without Machines from one whose data may be lost. A new Machine
// can join neither, because the bootstrap provider finds members through their Machines.
func (p *plan) membersLostMessage() string {
	switch {
	case p.Reachable && p.HasClusterUID:
		return "The cluster is running, but none of its controllers has a Machine. " + restoreAdvice
	case p.Reachable:
		return "A cluster with the same CAs already responds at the endpoint, but none of its controllers " +
			"has a Machine. If it is a different cluster, remove it from the endpoint. " + restoreAdvice
	default:
		return "No Machine is left and the API server is unreachable; a new Machine would start an empty cluster. The " +
			"controllers may still be running. Pause the Cluster before you restore their Machines; see " +
			docs.MachinesNoMachinesLeft
	}
}
