// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// This file contains the preflight checks, which explain why no Machine is created or deleted. The first check that
// returns an action ends the reconcile, and its message appears in the ScalingUp, ScalingDown or RollingOut condition.
// The checks do not run if the control plane is paused, has no usable endpoint, or does not manage its Cluster
// (ownership.go).

// prerequisiteChecks run before the scale checks.
func prerequisiteChecks() Chain {
	return Chain{
		{
			Name: "ControlPlaneDeletion", run: deleteControlPlane,
			Prevents:    "a deleted control plane keeps creating Machines, or is deleted before its workers",
			WaitReasons: []string{ReasonWaitingForWorkersDeletion, ReasonWaitingForMachineDeletion},
		},
		{
			Name: "UpdateProgress", run: advanceUpdates,
			Prevents: "an in-place update never ends, or restarts a controller after another one has failed",
		},
		{
			Name: "Certificates", run: requireCertificates,
			Prevents:    "a Machine is created without the cluster's CAs",
			WaitReasons: []string{ReasonWaitingForCertificates},
		},
		{
			Name: "Endpoint", run: requireEndpoint,
			Prevents:    "a Machine is created without the control plane endpoint",
			WaitReasons: []string{ReasonWaitingForEndpoint},
		},
	}
}

// cleanupChecks remove failed and leftover machines. The first check works even if the workload cluster is
// unreachable.
func cleanupChecks() Chain {
	return Chain{
		{
			Name: "PartiallyCreated", run: deletePartial,
			Prevents: "a partially created machine is never deleted",
		},
		{
			Name: "MissingMachines", run: requireAllMachines,
			Prevents:    "Machines are created or deleted during an incomplete restore",
			WaitReasons: []string{ReasonMachinesMissing},
		},
		{
			Name: "Connection", run: requireConnection,
			Prevents:    "members are removed based on stale information",
			WaitReasons: []string{ReasonConnectionDown},
		},
		{
			Name: "Remediation", run: remediate,
			Prevents: "an unhealthy Machine, or one that failed to join, blocks the control plane forever",
		},
		{
			Name: "OrphanedMember", run: removeOrphanedMembers,
			Prevents:    "an etcd member without a Machine keeps its vote unnoticed",
			WaitReasons: []string{ReasonOrphanedMember},
		},
	}
}

// progressChecks wait until no Machine is joining, being updated or being deleted.
func progressChecks() Chain {
	return Chain{
		{
			Name: "Superseded", run: deleteSuperseded,
			Prevents: "a Machine that cannot join blocks the spec change that would fix it",
		},
		{
			Name: "Updating", run: waitForUpdate,
			Prevents:    "a member is added, removed or updated while autopilot may restart another member",
			WaitReasons: []string{ReasonUpdating, ReasonUpdateStalled},
		},
		{
			Name: "DeletionInProgress", run: waitForDeletion,
			Prevents:    "a member is added or removed while another member is leaving",
			WaitReasons: []string{ReasonMachineDeleting},
		},
		{
			Name: "Initialization", run: waitForInitialization,
			Prevents:    "two controllers initialize separate clusters",
			WaitReasons: []string{ReasonWaitingForInitialization, ReasonMembersLost},
		},
		{
			Name: "Joining", run: waitForJoin,
			Prevents:    "a voter is removed before its replacement is a voter",
			WaitReasons: []string{ReasonMachineJoining},
		},
	}
}

// safetyChecks verify that the intended change is safe.
func safetyChecks() Chain {
	return Chain{
		{
			Name: "Health", run: requireHealthyMembers,
			Prevents:    "members are added or removed while a remaining member is down",
			WaitReasons: []string{ReasonMemberUnhealthy},
		},
		{
			Name: "CreationBlocked", run: requireNoBlockers,
			Prevents:    "a Machine is deleted although its replacement cannot be created",
			WaitReasons: []string{ReasonCreationBlocked, rollback.WaitingForBackupReason},
		},
	}
}

// deleteControlPlane deletes all Machines once the workers are gone. Quorum no longer matters, so it does not wait
// between Machines.
func deleteControlPlane(p *plan) *Action {
	if !p.Deletion.Requested {
		return nil
	}
	if p.Deletion.Workers > 0 {
		return p.wait(ReasonWaitingForWorkersDeletion, fmt.Sprintf(
			"Waiting for %d worker Machines or MachinePools to be deleted", p.Deletion.Workers))
	}
	for i := range p.Machines {
		if m := &p.Machines[i]; !m.IsDeleting() {
			return deleteAction(m.Name, ReasonDeleting, "Deleting Machine "+m.Name+
				" because the control plane is being deleted")
		}
	}
	if len(p.Machines) > 0 {
		return p.wait(ReasonWaitingForMachineDeletion, "Waiting for Machines to be deleted: "+names(p.Machines))
	}
	return &Action{Kind: Nothing, Reason: ReasonDeletionCompleted, Message: "All Machines are deleted"}
}

// requireCertificates waits for the CAs, because a controller that starts without them can never join the cluster.
func requireCertificates(p *plan) *Action {
	if p.HasCertificates {
		return nil
	}
	return p.wait(ReasonWaitingForCertificates, "No Machine is created or deleted until all CAs of the cluster exist")
}

// requireEndpoint waits for the endpoint, which is part of every controller's certificates and configuration.
func requireEndpoint(p *plan) *Action {
	if p.HasEndpoint {
		return nil
	}
	return p.wait(ReasonWaitingForEndpoint,
		"No Machine is created or deleted until the Cluster has a control plane endpoint")
}

// deletePartial deletes partially created machines that will not be completed. They never ran, so this is always safe.
func deletePartial(p *plan) *Action {
	for i := range p.Machines {
		if m := &p.Machines[i]; m.IsPartial() && !m.IsDeleting() && !p.willComplete(m) {
			return deleteAction(m.Name, ReasonPartiallyCreated, "Deleting partially created Machine "+m.Name+
				" because it is outdated or no longer needed")
		}
	}
	return nil
}

// requireConnection waits for the workload cluster, unless the cluster is not initialized or has no Machines.
func requireConnection(p *plan) *Action {
	if p.Reachable || !p.MayBeInitialized() || !p.hasMachine() {
		return nil
	}
	return p.wait(ReasonConnectionDown, connectionDownMessage(p))
}

// waitForDeletion blocks other changes while a Machine is being deleted, unless that Machine is waiting for its
// replacement.
func waitForDeletion(p *plan) *Action {
	for i := range p.Machines {
		m := &p.Machines[i]
		if m.IsDeleting() && (p.intent != addMachine || !p.needsReplacement(m)) {
			return p.wait(ReasonMachineDeleting, "Machine "+m.Name+" is being deleted")
		}
	}
	return nil
}

// deleteSuperseded deletes an outdated or surplus Machine that has not joined. Waiting for it could block forever.
func deleteSuperseded(p *plan) *Action {
	for _, m := range p.machines {
		if p.isSuperseded(m) {
			return deleteAction(m.Name, ReasonNotJoined, "Deleting Machine "+m.Name+describeSelection(m)+
				", which has not joined and is no longer needed")
		}
	}
	return nil
}

// waitForInitialization ensures that exactly one controller initializes the cluster. No other Machine is created until
// it has, and later Machines need a member to join. If a cluster responds before any Machine exists, a first
// controller would create a second cluster.
func waitForInitialization(p *plan) *Action {
	switch {
	case !p.MayBeInitialized() && len(p.machines) > 0:
		m := p.machines[0]
		return p.waitFor(p.JoinTimeLeft(m), ReasonWaitingForInitialization, p.initializingMessage(m))
	case (p.MayBeInitialized() || p.Reachable) && len(p.machines)+len(p.pendingDeletions) == 0 && p.Etcd.Managed:
		return &Action{Kind: Wait, Reason: ReasonMembersLost, Message: p.membersLostMessage()}
	default:
		return nil
	}
}

// waitForJoin blocks changes to an initialized cluster until every Machine is a voting member.
func waitForJoin(p *plan) *Action {
	if !p.MayBeInitialized() {
		return nil
	}
	for _, m := range p.machines {
		if !m.IsVoting() {
			return p.waitFor(p.JoinTimeLeft(m), ReasonMachineJoining, p.joiningMessage(m))
		}
	}
	return nil
}

// requireHealthyMembers requires all remaining members to be healthy. It also keeps a fully joined Machine until the
// other Machines have their Nodes, and while the scheduler or the controller manager is down.
func requireHealthyMembers(p *plan) *Action {
	m, found := p.findRemaining(func(m *state.Machine) bool { return m.IsVoting() && !m.IsHealthy() })
	if found && p.intent != noChange {
		return p.wait(ReasonMemberUnhealthy, p.unhealthyMessage(m))
	}
	if p.SurplusLeasesPending && p.intent != noChange {
		return p.wait(ReasonMemberUnhealthy, "Waiting to verify that no controller is running without a Machine")
	}
	if p.intent != removeMachine || !p.machineToDelete().IsFullyJoined() {
		return nil
	}
	if m = p.machineToDelete(); p.ComponentFailure != "" && m.IsHealthy() {
		return p.wait(ReasonMemberUnhealthy, "Machine "+m.Name+" is kept because "+p.ComponentFailure+
			"; see the ControlPlaneComponentsHealthy condition. If the fix requires a new Machine, run: "+deleteCommand(m))
	}
	if m, found = p.findRemaining(func(m *state.Machine) bool { return !m.IsFullyJoined() }); found {
		return p.wait(ReasonMemberUnhealthy, "Machine "+p.machineToDelete().Name+" is kept until Machine "+m.Name+
			" has a Node; see the NodeReady condition of Machine "+m.Name)
	}
	return nil
}

// requireNoBlockers blocks the creation of Machines, and deletions that would need a replacement. Scaling down is
// allowed.
func requireNoBlockers(p *plan) *Action {
	switch blockers := p.creationBlockers(); {
	case p.intent == noChange || p.intent == removeMachine && len(p.machines) > p.Replicas:
	case len(blockers) > 0:
		return p.wait(ReasonCreationBlocked, "Cannot create or replace Machines: "+strings.Join(blockers, "; "))
	case p.UpgradeBlocker != "" && len(p.machines) < p.Replicas:
		return p.wait(rollback.WaitingForBackupReason,
			"A Machine is missing; to create it before the upgrade, revert spec.version. "+p.UpgradeBlocker)
	case p.UpgradeBlocker != "":
		return p.wait(rollback.WaitingForBackupReason, p.UpgradeBlocker)
	}
	return nil
}

func (p *plan) creationBlockers() []string {
	if p.VersionSkew == "" {
		return p.Blockers
	}
	return append(slices.Clone(p.Blockers), p.VersionSkew)
}

// connectionDownMessage adds advice if a new controller with external storage may have failed to start. That looks the
// same as a network failure, so the user must decide.
func connectionDownMessage(p *plan) string {
	const message = "No Machine is created or deleted while the workload cluster is unreachable"
	for _, m := range p.machines {
		if m.Update.Record.InProgress() {
			return message + "; Machine " + m.Name + " is being updated in place. If the API does not return, see " +
				docs.InPlaceRecovery
		}
		if !p.Etcd.Managed && !m.WasMember && !m.Bootstrap.ConsumedAt.IsZero() {
			return message + "; if the controller on Machine " + m.Name +
				" does not start, replace it: " + deleteCommand(m)
		}
	}
	if p.Restored && p.LastReachable.IsZero() {
		return message + "; if the Cluster was just restored from a backup, see " + docs.MachinesMissing
	}
	return message
}

// initializingMessage leaves the replacement of an overdue first controller to the user. The cause may be the load
// balancer, in which case a new Machine would not help.
func (p *plan) initializingMessage(m *state.Machine) string {
	if p.Reachable && len(p.OrphanedMembers) > 0 {
		return "A cluster with the same CAs already responds at the endpoint, so Machine " + m.Name +
			" will not initialize a new one. If that cluster belongs to this control plane, delete that Machine, " +
			"pause the Cluster and restore the original Machines. Otherwise, remove that cluster from the endpoint"
	}
	if !p.isOverdue(m) {
		return "Machine " + m.Name + " is initializing the cluster"
	}
	return "The API server did not respond within " + formatMinutes(p.JoinTimeout) + " after Machine " + m.Name +
		" was provisioned. Check the load balancer and the machine's logs. To replace the Machine, correct the spec " +
		"or run: " + deleteCommand(m)
}

func (p *plan) joiningMessage(m *state.Machine) string {
	switch {
	case m.Membership == state.Left:
		return "Machine " + m.Name + " has left etcd" + p.describeDeadline(m)
	case !m.IsNotJoined():
		return "The etcd membership of Machine " + m.Name + " is unknown because its EtcdMember is missing or " +
			"incomplete. Restart k0s on the machine to recreate it, or delete the Machine if its server no longer exists"
	case !m.Bootstrap.Written:
		return "Machine " + m.Name + " is waiting for bootstrap data; see the conditions of its K0sControllerConfig"
	case m.Bootstrap.ConsumedAt.IsZero():
		return "Machine " + m.Name + " is waiting for infrastructure"
	default:
		return "Machine " + m.Name + " is joining" + p.describeDeadline(m)
	}
}

// describeDeadline returns a message suffix that explains what happens if the Machine does not join.
func (p *plan) describeDeadline(m *state.Machine) string {
	if explanation := p.deferralMessage(m); explanation != "" {
		return "; " + explanation
	}
	if m.Bootstrap.ConsumedAt.IsZero() {
		return ""
	}
	return "; it will be replaced unless it joins within " + formatMinutes(p.JoinTimeout) + " of being provisioned"
}

// unhealthyMessage names the unhealthy Machine if it can be identified.
func (p *plan) unhealthyMessage(m *state.Machine) string {
	if !p.Etcd.Managed && m.Health == state.HealthUnknown {
		return "Waiting for all controllers to be healthy (" + m.HealthMessage + "). Run k0s status on each machine to " +
			"find the unhealthy controller, then repair it or replace it with kubectl delete machine"
	}
	message := "Machine " + m.Name + " is not healthy"
	if m.HealthMessage != "" {
		message += " (" + m.HealthMessage + ")"
	}
	return message + ", which blocks scaling and rollouts. Repair it, or replace it: " + deleteCommand(m)
}
