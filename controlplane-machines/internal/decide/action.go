// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// Kind is the type of an Action.
type Kind string

// Actions on the control plane.
const (
	// Create creates the infrastructure machine, the config and the Machine, skipping those that exist. If Action.Machine
	// is empty, it only reserves a name.
	Create Kind = "Create"
	// Delete clears the name reservation and deletes the Machine, or the objects of a partially created machine.
	Delete Kind = "Delete"
	// Wait does nothing because something else must happen first.
	Wait Kind = "Wait"
	// Nothing means that the control plane matches its spec.
	Nothing Kind = "Nothing"
)

// Actions that remove an etcd member. k0s and etcd transfer leadership on their own, so there is no action for that.
const (
	// RequestLeave sets spec.leave on the EtcdMember, which makes k0s remove the member.
	RequestLeave Kind = "RequestLeave"
	// Evict makes k0s remove a failed member immediately, instead of waiting five minutes for it to leave.
	Evict Kind = "Evict"
	// RevokeToken revokes the Machine's join token, if it has one, and then records the time on the Machine.
	RevokeToken Kind = "RevokeToken"
	// QueryEtcd requests etcd's member list from the controllers. If Action.Address is set, that member is removed first.
	QueryEtcd Kind = "QueryEtcd"
	// RemoveObjects deletes the EtcdMember, ControlNode and Lease of the controller.
	RemoveObjects Kind = "RemoveObjects"
	// Release removes the hook from the Machine, and lets Cluster API terminate it.
	Release Kind = "Release"
)

// Actions of an in-place update.
const (
	// StartUpdate stores Action.Update on the Machine and then creates the autopilot Plan.
	StartUpdate Kind = "StartUpdate"
	// RecordStage stores Action.Update on the Machine.
	RecordStage Kind = "RecordStage"
	// RemoveSignal removes a signal of this provider that belongs to no update. It does not change the Machine.
	RemoveSignal Kind = "RemoveSignal"
	// EndUpdate deletes the Plan, removes the signal unless it has advanced, and then stores Action.Update.
	EndUpdate Kind = "EndUpdate"
	// RecordRelease writes the desired release to the config and the Machine, and removes the record.
	RecordRelease Kind = "RecordRelease"
	// DeletePlan deletes a Plan of this provider that belongs to no update.
	DeletePlan Kind = "DeletePlan"
)

// Action is the decision of one reconcile.
type Action struct {
	// Kind is the type of the action.
	Kind Kind
	// Reason is one of the Reason constants.
	Reason string
	// Message explains the action in conditions and Events. It is stable as long as the state does not change.
	Message string
	// Machine is the name of the affected machine. It is empty for a Create that only reserves a name.
	Machine string
	// Role, FailureDomain and Replacements describe the Machine to create.
	Role          state.Role
	FailureDomain string
	Replacements  int32
	// Address is the peer address of the member that QueryEtcd removes.
	Address string
	// Remediation is recorded before an unhealthy Machine is deleted. It is zero for other deletions.
	Remediation records.Remediation
	// Update is the record of an in-place update. UnconfirmedBinary is stored with it.
	Update            records.Update
	UnconfirmedBinary string
	// Uncordon makes EndUpdate and RemoveSignal uncordon the Node.
	Uncordon bool
	// RequeueAfter is the delay after which a timeout changes the decision, or zero.
	RequeueAfter time.Duration
}

// ReservesName reports whether the action only reserves the name of the next Machine.
func (a Action) ReservesName() bool { return a.Kind == Create && a.Machine == "" }

// AwaitsRestore reports whether the action waits for lost Machines or a snapshot. The spec may then be outdated as well.
func (a Action) AwaitsRestore() bool {
	return a.Reason == ReasonMachinesMissing || a.Reason == ReasonMembersLost || a.Reason == ReasonRestoring
}

// Mutates reports whether the action writes to a cluster.
func (a Action) Mutates() bool { return a.Kind != Wait && a.Kind != Nothing && a.Kind != "" }

// Reasons of Create and Delete.
const (
	// ReasonInitializing creates the first Machine.
	ReasonInitializing = "Initializing"
	// ReasonRestoring is the reason of all actions of package restore, including Wait.
	ReasonRestoring = "Restoring"
	// ReasonScalingUp creates a Machine because there are too few.
	ReasonScalingUp = "ScalingUp"
	// ReasonScalingDown deletes a Machine because there are too many.
	ReasonScalingDown = "ScalingDown"
	// ReasonRollingOut creates or deletes a Machine to replace an outdated one.
	ReasonRollingOut = "RollingOut"
	// ReasonPartiallyCreated deletes a partially created machine that is no longer needed.
	ReasonPartiallyCreated = "PartiallyCreated"
	// ReasonJoinTimedOut deletes a Machine that did not become a member in time.
	ReasonJoinTimedOut = "JoinTimedOut"
	// ReasonUnhealthy deletes a Machine that fails a MachineHealthCheck.
	ReasonUnhealthy = "Unhealthy"
	// ReasonNotJoined deletes an outdated or surplus Machine that has not joined yet.
	ReasonNotJoined = "NotJoined"
	// ReasonDeleting deletes a Machine because the control plane is being deleted.
	ReasonDeleting = "Deleting"
)

// Reasons of the actions that remove an etcd member.
const (
	// ReasonClusterDeleted means that the whole cluster is being deleted, so quorum does not matter.
	ReasonClusterDeleted = "ClusterDeleted"
	// ReasonNoMembers means that the cluster uses external storage, so there is no etcd member to remove.
	ReasonNoMembers = "NoMembers"
	// ReasonNeverJoined means that the machine is not an etcd member and can no longer become one.
	ReasonNeverJoined = "NeverJoined"
	// ReasonMemberLeft means that the member has left.
	ReasonMemberLeft = "MemberLeft"
	// ReasonLeaveRequested means that the member is being removed.
	ReasonLeaveRequested = "LeaveRequested"
)

// Reasons of Wait for a deleted Machine.
const (
	// ReasonReleased means that the hook was removed and the machine is being terminated.
	ReasonReleased = "Released"
	// ReasonWaitingForDrain means that Cluster API is draining the Node or waiting for pre-drain hooks.
	ReasonWaitingForDrain = "WaitingForDrain"
	// ReasonWaitingForOtherHooks means that other pre-terminate hooks have not finished.
	ReasonWaitingForOtherHooks = "WaitingForOtherHooks"
	// ReasonWaitingForAPI means that the workload cluster is unreachable.
	ReasonWaitingForAPI = "WaitingForAPI"
	// ReasonWaitingForJoin means that a join request from before the token revocation may still be in flight.
	ReasonWaitingForJoin = "WaitingForJoin"
	// ReasonWaitingForEtcd means that no controller has reported etcd's member list yet.
	ReasonWaitingForEtcd = "WaitingForEtcd"
	// ReasonWaitingForOtherMember means that another member is leaving.
	ReasonWaitingForOtherMember = "WaitingForOtherMember"
	// ReasonWaitingForReplacement means that too few other healthy members exist, so a replacement must join first.
	ReasonWaitingForReplacement = "WaitingForReplacement"
	// ReasonWaitingForQuorum means that the remaining members would not have quorum.
	ReasonWaitingForQuorum = "WaitingForQuorum"
	// ReasonWaitingForLeave means that k0s has not completed the requested removal.
	ReasonWaitingForLeave = "WaitingForLeave"
)

// Reasons for a Wait action on the control plane.
const (
	// ReasonWaitingForWorkersDeletion means that the workers must be deleted before the control plane.
	ReasonWaitingForWorkersDeletion = "WaitingForWorkersDeletion"
	// ReasonWaitingForMachineDeletion means that the control plane is being deleted, and so are its Machines.
	ReasonWaitingForMachineDeletion = "WaitingForMachineDeletion"
	// ReasonWaitingForCertificates means that CAs are missing.
	ReasonWaitingForCertificates = "WaitingForCertificates"
	// ReasonWaitingForEndpoint means that the address of the API server is not known.
	ReasonWaitingForEndpoint = "WaitingForEndpoint"
	// ReasonConnectionDown means that the workload cluster is unreachable.
	ReasonConnectionDown = "ConnectionDown"
	// ReasonOrphanedMember means that an etcd member has no Machine.
	ReasonOrphanedMember = "OrphanedMember"
	// ReasonMachinesMissing means that controllers or their objects exist without Machines.
	ReasonMachinesMissing = "MachinesMissing"
	// ReasonMachineDeleting means that a Machine is being deleted.
	ReasonMachineDeleting = "MachineDeleting"
	// ReasonWaitingForInitialization means that the first Machine has not started the cluster yet.
	ReasonWaitingForInitialization = "WaitingForInitialization"
	// ReasonMembersLost means that no member is left for a new controller to join.
	ReasonMembersLost = "MembersLost"
	// ReasonMachineJoining means that a Machine is joining, or that its membership is unknown.
	ReasonMachineJoining = "MachineJoining"
	// ReasonMemberUnhealthy means that a member is not healthy.
	ReasonMemberUnhealthy = "MemberUnhealthy"
	// ReasonCreationBlocked means that an input for new Machines, such as the template, is missing or invalid.
	ReasonCreationBlocked = "CreationBlocked"
)

// Reasons for in-place updates.
const (
	// ReasonUpdating means that autopilot is updating a controller.
	ReasonUpdating = "Updating"
	// ReasonUpdated means that a controller runs the requested release.
	ReasonUpdated = "Updated"
	// ReasonUpdateCanceled means that an update is no longer desired or no longer safe.
	ReasonUpdateCanceled = "UpdateCanceled"
	// ReasonUpdateFailed means that an attempt did not install the requested release.
	ReasonUpdateFailed = "UpdateFailed"
	// ReasonUpdateStalled means that a controller has not recovered from the binary swap in time.
	ReasonUpdateStalled = "UpdateStalled"
	// ReasonUpdateBlocked means that a prerequisite, such as a checksum, is missing.
	ReasonUpdateBlocked = "UpdateBlocked"
)

// Reasons of Nothing.
const (
	// ReasonUpToDate means that the desired number of Machines exists and all are up to date.
	ReasonUpToDate = "UpToDate"
	// ReasonDeletionCompleted means that the control plane is being deleted and has no Machines left.
	ReasonDeletionCompleted = "DeletionCompleted"
)
