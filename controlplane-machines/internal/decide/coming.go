// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"strings"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// This file answers why no Machine comes or goes: of the checks below, the first that has something to say ends the pass, and
// its message stands in the conditions of the control plane. Nothing is asked while Paused is True, EndpointReady is False, or
// Available names what the control plane lacks to be served. How many there should be, and which one goes, is in choice.go.

// gates are passed before anything is wished for.
func gates() Chain {
	return Chain{
		{
			Name: "ControlPlaneDeletion", changes: controlPlaneDeletion,
			Prevents: "a control plane that is being deleted goes on creating machines, or goes before its workers",
			Waits:    []string{ReasonWaitingForWorkersDeletion, ReasonWaitingForMachineDeletion},
		},
		{
			Name: "Certificates", changes: certificates,
			Prevents: "a machine is made with other CAs than the cluster's, or with none",
			Waits:    []string{ReasonWaitingForCertificates},
		},
		{
			Name: "Endpoint", changes: endpoint,
			Prevents: "a machine is made that does not know the address of its own cluster",
			Waits:    []string{ReasonWaitingForEndpoint},
		},
	}
}

// tidying removes what has no vote to lose, and first what needs no contact for that.
func tidying() Chain {
	return Chain{
		{
			Name: "HalfMade", changes: halfMade,
			Prevents: "what a crash left of a machine that is no longer wanted stays for ever",
		},
		{
			Name: "Contact", changes: contact,
			Prevents: "members are removed by what was true before contact was lost",
			Waits:    []string{ReasonContactLost},
		},
		{
			Name: "Remediation", changes: remediation,
			Prevents: "a machine that died while joining, or that does not work, blocks the control plane for ever",
		},
		{
			Name: "StrayMember", changes: strayMember,
			Prevents: "a member whose machine is gone keeps its vote, unseen",
			Waits:    []string{ReasonStrayMember},
		},
	}
}

// settling lets every Machine arrive or go before the next step.
func settling() Chain {
	return Chain{
		{
			Name: "Superseded", changes: superseded,
			Prevents: "a machine that cannot join blocks the change of the spec that would mend it",
		},
		{
			Name: "DeletionInProgress", changes: deletionInProgress,
			Prevents: "a second member is removed, or one added, while another is still leaving",
			Waits:    []string{ReasonMachineDeleting},
		},
		{
			Name: "Initialization", changes: initialization,
			Prevents: "a second first controller starts a second, empty cluster",
			Waits:    []string{ReasonWaitingForInitialization, ReasonMembersLost},
		},
		{
			Name: "Joining", changes: joining,
			Prevents: "a voter is removed before its successor votes",
			Waits:    []string{ReasonMachineJoining},
		},
	}
}

// safety judges the step itself.
func safety() Chain {
	return Chain{
		{
			Name: "Health", changes: health,
			Prevents: "members are added and removed while one that stays is down",
			Waits:    []string{ReasonMemberUnhealthy},
		},
		{
			Name: "Obstacles", changes: obstacles,
			Prevents: "a machine goes for one that cannot be made",
			Waits:    []string{ReasonObstacles},
		},
	}
}

// controlPlaneDeletion removes everything once the workers are gone, all at the same time: nobody needs the quorum any
// more.
func controlPlaneDeletion(p *plan) *Action {
	if !p.Deletion.Requested {
		return nil
	}
	if p.Deletion.Workers > 0 {
		return p.wait(ReasonWaitingForWorkersDeletion, fmt.Sprintf(
			"%d other Machines and MachinePools of the Cluster are deleted first, through this API server", p.Deletion.Workers))
	}
	for i := range p.Machines {
		if m := &p.Machines[i]; !m.IsDeleting() {
			return remove(m.Name, ReasonDeleting, "machine "+m.Name+" is removed: the control plane is being deleted")
		}
	}
	if len(p.Machines) > 0 {
		return p.wait(ReasonWaitingForMachineDeletion, "machines are being deleted: "+names(p.Machines))
	}
	return &Action{Kind: Nothing, Reason: ReasonDeletionCompleted, Message: "no machine is left"}
}

// certificates: what is made without the cluster's CAs can never belong to it.
func certificates(p *plan) *Action {
	if p.Certificates {
		return nil
	}
	return p.wait(ReasonWaitingForCertificates, "no machine is created or removed until all CAs of the cluster exist")
}

// endpoint: its address is in the certificates and the configuration of every controller.
func endpoint(p *plan) *Action {
	if p.Endpoint {
		return nil
	}
	return p.wait(ReasonWaitingForEndpoint,
		"no machine is created or removed until the Cluster has a control plane endpoint")
}

// halfMade removes what is not going to be finished. It never ran, so nothing depends on it.
func halfMade(p *plan) *Action {
	for i := range p.Machines {
		if m := &p.Machines[i]; m.HalfMade() && !m.IsDeleting() && !p.finishes(m) {
			return remove(m.Name, ReasonHalfMade, "what was made of machine "+m.Name+" is removed: it is no longer wanted so")
		}
	}
	return nil
}

// contact: before the cluster has begun, and when all its machines are gone, there is nobody to talk to.
func contact(p *plan) *Action {
	if p.Current || !p.HasBegun() || !p.hasMachine() {
		return nil
	}
	return p.wait(ReasonContactLost, contactMessage(p))
}

// strayMember removes the vote of a member that is dead and has no Machine, and stops at any other: somebody may have
// joined it by hand. Of a cluster that never began, or that has no machine any more, members do not matter.
func strayMember(p *plan) *Action {
	if !p.HasBegun() || !p.hasMachine() {
		return nil
	}
	for i := range p.Strays {
		if m := &p.Strays[i]; m.Membership == state.Left {
			return act(RemoveObjects, m, ReasonMemberLeft, "what k0s wrote about "+m.Name+" is removed: it has left etcd")
		}
		if m := &p.Strays[i]; isRemovable(m) {
			return act(RequestLeave, m, ReasonStrayMember,
				"member "+m.Name+" is removed from etcd: it is down and has no machine")
		}
	}
	for i := range p.Strays {
		if m := &p.Strays[i]; m.MayVote() {
			return p.wait(ReasonStrayMember, strayMessage(m))
		}
	}
	return nil
}

// deletionInProgress lets a Machine go entirely before anything else changes. One that cannot go before it has a successor
// gets one.
func deletionInProgress(p *plan) *Action {
	for i := range p.Machines {
		m := &p.Machines[i]
		if m.IsDeleting() && (p.want != oneMore || !p.awaitsSuccessor(m)) {
			return p.wait(ReasonMachineDeleting, "machine "+m.Name+" is being deleted: it is drained and leaves etcd")
		}
	}
	return nil
}

// superseded removes a Machine that has not joined and is not wanted any more as it is. It may never join as it is.
func superseded(p *plan) *Action {
	for _, m := range p.machines {
		if p.isSuperseded(m) {
			return remove(m.Name, ReasonNotJoined, "machine "+m.Name+" is removed before it has joined"+because(m)+
				": it is no longer wanted so")
		}
	}
	return nil
}

// initialization: one controller starts the cluster, once, and until it has, it is alone. After that there must be somebody
// to join. Where a cluster answers before there is a Machine, a first controller would start another one beside it.
func initialization(p *plan) *Action {
	switch {
	case !p.HasBegun() && len(p.machines) > 0:
		m := p.machines[0]
		return p.waitFor(p.JoinTimeLeft(m), ReasonWaitingForInitialization, p.startingMessage(m))
	case (p.HasBegun() || p.Current) && len(p.machines)+len(p.leaving) == 0 && p.Etcd.Managed:
		return p.wait(ReasonMembersLost, p.lostMessage())
	default:
		return nil
	}
}

// lostMessage tells a cluster that runs without Machines, as after a restore of an old backup of the management cluster,
// from one whose data may be lost. No Machine could join the first: bootstrap joins through the Machines of others.
func (p *plan) lostMessage() string {
	const restore = "Do not delete this Cluster, nor its members of etcd: restore a backup of the management cluster " +
		"that has their Machines"
	switch {
	case p.Current && p.Known:
		return "the cluster works, but none of its controllers has a Machine. " + restore
	case p.Current:
		return "a cluster with the CAs of this one answers at the endpoint already, and none of its controllers has a " +
			"Machine. " + restore + ". If it is another cluster, lead the endpoint away from it"
	default:
		return "no machine is left that another could join, and the API does not answer: a machine made now would start " +
			"another, empty cluster. If controllers still run, as after a restore of an old backup of the management " +
			"cluster, restore one that has their Machines. If none does, the data are lost. Delete this Cluster then, and " +
			"create a new one, whose control plane has no annotation " + contract.ClusterUIDAnnotation + " or " + contract.KeysAnnotation
	}
}

// joining: whoever may be becoming a member must have become one, or be gone, before the next step. Before the cluster has
// begun there is nothing to join.
func joining(p *plan) *Action {
	if !p.HasBegun() {
		return nil
	}
	for _, m := range p.machines {
		if !m.IsVoting() {
			return p.waitFor(p.JoinTimeLeft(m), ReasonMachineJoining, p.joiningMessage(m))
		}
	}
	return nil
}

// health: every member that stays must work. None that has arrived goes for one whose Node is still awaited.
func health(p *plan) *Action {
	m, found := p.other(func(m *state.Machine) bool { return m.IsVoting() && !m.IsHealthy() })
	if found && p.want != neither {
		return p.wait(ReasonMemberUnhealthy, p.unhealthyMessage(m))
	}
	if p.want != oneLess || !p.target().HasArrived() {
		return nil
	}
	if m, found = p.other(func(m *state.Machine) bool { return !m.HasArrived() }); found {
		return p.wait(ReasonMemberUnhealthy, "machine "+p.target().Name+" stays until the Node of machine "+m.Name+
			" is there: NodeReady of that Machine says what is awaited")
	}
	return nil
}

// obstacles keep a Machine from being made, and one from going whose place it would take. What is too many goes all the same.
func obstacles(p *plan) *Action {
	if len(p.Obstacles) == 0 || p.want == neither || p.want == oneLess && len(p.machines) > p.Replicas {
		return nil
	}
	return p.wait(ReasonObstacles, "no Machine is made or replaced: "+strings.Join(p.Obstacles, "; "))
}

// contactMessage names the way out where a controller that takes up a database may never come up: silence does not tell it
// from one that works and cannot be reached, so nothing is decided on it.
func contactMessage(p *plan) string {
	const message = "no machine is created or removed while the API of the workload cluster does not answer"
	for _, m := range p.machines {
		if !p.Etcd.Managed && !m.WasMember && !m.Data.Consumed.IsZero() {
			return message + "; if the controller of machine " + m.Name + " does not come up, have it replaced: " +
				"kubectl delete machine " + m.Name
		}
	}
	return message
}

// startingMessage leaves it to people whether a first controller that is late goes: it may work behind a load balancer that
// does not, and a new one would not help.
func (p *plan) startingMessage(m *state.Machine) string {
	if p.Current && len(p.Strays) > 0 {
		return "a cluster with the CAs of this one answers at the endpoint already, and machine " + m.Name + " starts no " +
			"other beside it. If it is the cluster of this control plane, delete that Machine, and restore a backup of the " +
			"management cluster that has the Machines of its controllers; else lead the endpoint away from it"
	}
	if !p.isOverdue(m) {
		return "machine " + m.Name + " starts the cluster, which all others join"
	}
	return "no API server has answered within " + minutes(p.JoinTimeout) + " since machine " + m.Name +
		" took its bootstrap data. Look at the load balancer and at the log on the machine, and correct the spec, " +
		"which replaces it, or have it replaced: kubectl delete machine " + m.Name
}

func (p *plan) joiningMessage(m *state.Machine) string {
	switch {
	case m.Membership == state.Left:
		return "machine " + m.Name + " has left etcd" + p.deadline(m)
	case !m.NeverJoined():
		return "it is not known whether machine " + m.Name + " is a member of etcd: its EtcdMember is missing or does not " +
			"tell. A restart of k0s on it writes it anew"
	case !m.Data.Written:
		return "machine " + m.Name + " waits for its bootstrap data"
	case m.Data.Consumed.IsZero():
		return "machine " + m.Name + " waits for its infrastructure"
	default:
		return "machine " + m.Name + " is joining" + p.deadline(m)
	}
}

// deadline tells what happens when a Machine does not get there.
func (p *plan) deadline(m *state.Machine) string {
	if why := p.awaitsRemedy(m); why != "" {
		return "; " + why
	}
	if m.Data.Consumed.IsZero() {
		return ""
	}
	return "; it is replaced if it has not within " + minutes(p.JoinTimeout) + " of taking its bootstrap data"
}

// unhealthyMessage names the Machine to look at, unless nobody knows which it is.
func (p *plan) unhealthyMessage(m *state.Machine) string {
	if !p.Etcd.Managed && m.Health == state.HealthUnknown {
		return "not every controller is known to work (" + m.HealthMessage + "), and all that stay must. Find the one that " +
			"does not, with k0s status on the machines, and repair it, or have its Machine replaced: kubectl delete machine"
	}
	message := "machine " + m.Name + " is not healthy"
	if m.HealthMessage != "" {
		message += " (" + m.HealthMessage + ")"
	}
	return message + ", and every member that stays must be. Repair it, or have it replaced: kubectl delete machine " + m.Name
}

func strayMessage(m *state.Machine) string {
	if m.Leave.Asked {
		return "member " + m.Name + " of etcd has no machine and is leaving"
	}
	return "member " + m.Name + " of etcd has no machine. If it is not needed, remove it, in the workload cluster: kubectl " +
		"patch etcdmember " + m.Name + ` --type=merge -p '{"spec":{"leave":true}}'`
}
