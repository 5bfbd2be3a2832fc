// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// uninitialized returns the state of a new control plane.
func uninitialized(changes ...change) state.State {
	return healthyState(0, append([]change{withReplicas(3), unreachable}, changes...)...)
}

func first(name string) decide.Action {
	return decide.Action{
		Kind: decide.Create, Machine: name, Reason: decide.ReasonInitializing, Role: state.First,
	}
}

func TestDecide_Initialization(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"ReservesFirstName": {reason: "the name is reserved first", snapshot: uninitialized(), want: first("")},
		"CreatesFirstMachine": {
			reason:   "the Machine gets the reserved name",
			snapshot: uninitialized(reserved("cp-1")),
			want:     first("cp-1"),
		},
		"WaitsForFirstMachine": {
			reason:   "other Machines wait for the first controller",
			snapshot: uninitialized(machine("cp-1", started(state.First, 5*time.Minute))),
			want: waitsFor(
				decide.ReasonWaitingForInitialization,
				10*time.Minute,
			),
			message: []string{"cp-1 is initializing the cluster"},
		},
		"OriginalClusterResponds": {
			reason: "the original cluster has come back, so bootstrap will not initialize another",
			snapshot: uninitialized(machine("cp-1", started(state.First, 5*time.Minute)), orphan(state.Healthy),
				func(s *state.State) { s.Reachable = true }),
			want:    waitsFor(decide.ReasonWaitingForInitialization, 10*time.Minute),
			message: []string{"already responds at the endpoint", "delete that Machine"},
		},
		"FirstNotProvisioned": {
			reason:   "the join timeout starts after provisioning",
			snapshot: uninitialized(machine("cp-1", unstarted(state.First))),
			want:     waitsFor(decide.ReasonWaitingForInitialization, 15*time.Minute),
		},
		"FirstOverdue": {
			reason:   "the controller may be healthy behind a broken load balancer",
			snapshot: uninitialized(machine("cp-1", started(state.First, 15*time.Minute))),
			want:     waits(decide.ReasonWaitingForInitialization),
			message:  []string{"within 15 minutes", "kubectl delete machine cp-1"},
		},
		"ReplacedByNewTemplate": {
			reason:   "the template was fixed before the Machine started",
			snapshot: uninitialized(machine("cp-1", unstarted(state.First), outOfDate)),
			want:     deletes("cp-1", decide.ReasonNotJoined),
		},
		"ReplacedByNewConfiguration": {
			reason:   "the Machine may never start, and it has no data",
			snapshot: uninitialized(machine("cp-1", started(state.First, time.Minute), outOfDate)),
			want:     deletes("cp-1", decide.ReasonNotJoined),
		},
		"FirstBeingDeleted": {
			reason:   "two first controllers would create two clusters",
			snapshot: uninitialized(machine("cp-1", started(state.First, 16*time.Minute), draining)),
			want:     waits(decide.ReasonMachineDeleting),
		},
		"StatusLost": {
			reason: "a former member implies initialization",
			snapshot: healthyState(1, unreachable, withReplicas(3), func(s *state.State) { s.Initialized = false },
				machine("cp-1", func(m *state.Machine) { m.Membership = "" })),
			want: waits(decide.ReasonConnectionDown),
		},
		"StatusLostSeveral": {
			reason: "a second Machine implies initialization",
			snapshot: uninitialized(machine("cp-1", started(state.First, time.Hour)),
				machine("cp-2", started(state.First, time.Hour))),
			want: waits(decide.ReasonConnectionDown),
		},
		"StatusLostJoiner": {
			reason:   "a joining Machine implies initialization",
			snapshot: uninitialized(machine("cp-1", started(state.Joining, time.Hour))),
			want:     waits(decide.ReasonConnectionDown),
		},
		"AllLost": {
			reason:   "there is no member to join, and a first controller would create a new cluster",
			snapshot: healthyState(0, withReplicas(3), allLost),
			want:     waits(decide.ReasonMembersLost), message: []string{"Pause the Cluster"},
		},
		"AllLostWithFailedOrphans": {
			reason:   "no controller is left to remove the orphaned members",
			snapshot: healthyState(0, withReplicas(3), allLost, orphan(state.Unhealthy)), want: waits(decide.ReasonMembersLost),
		},
		"AllLostWithHealthyOrphans": {
			reason: "after a restore of an old backup, the running controllers have no Machines to join through",
			snapshot: healthyState(0, withReplicas(3),
				func(s *state.State) { s.Initialized = true }, orphan(state.Healthy)),
			want: waits(decide.ReasonMembersLost), message: []string{"Do not delete this Cluster"},
		},
		"RespondsBeforeInitialization": {
			reason:   "the control plane was recreated, and a first controller would start an empty cluster",
			snapshot: healthyState(0, withReplicas(3), orphan(state.Healthy)),
			want:     waits(decide.ReasonMembersLost), message: []string{"Do not delete", "remove it from the endpoint"},
		},
		"RespondsAfterManagerRestart": {
			reason: "a restarted manager does not know yet which members are healthy",
			snapshot: healthyState(
				0,
				withReplicas(3),
				func(s *state.State) { s.HasClusterUID = true },
				orphan(state.HealthUnknown),
			),
			want:    waits(decide.ReasonMembersLost),
			message: []string{"The cluster is running"},
		},
		"ExternalStorageAllLost": {
			reason:   "external storage outlives the Machines",
			snapshot: healthyState(0, withReplicas(3), allLost, externalStorage),
			want:     creates("", decide.ReasonScalingUp),
		},
		"ExternalStoragePartialMachine": {
			reason: "the partially created machine is completed",
			snapshot: healthyState(0, withReplicas(3), allLost, externalStorage, reserved("cp-9"),
				machine("cp-9", partial(state.Joining))),
			want: creates("cp-9", decide.ReasonScalingUp),
		},
		"ExternalStorageNewController": {
			reason: "the controller may be healthy but unreachable",
			snapshot: healthyState(0, withReplicas(3), allLost, externalStorage,
				machine("cp-9", started(state.Joining, time.Hour))),
			want: waits(decide.ReasonConnectionDown), message: []string{"kubectl delete machine cp-9"},
		},
		"ExternalStorageLastMachineDeleted": {
			reason:   "the deleted Machine may still be serving",
			snapshot: healthyState(1, withReplicas(3), unreachable, externalStorage, machine("cp-1", draining)),
			want:     waits(decide.ReasonConnectionDown),
		},
	})
}

// allLost simulates an initialized cluster that has no Machines and is unreachable.
func allLost(s *state.State) { s.Initialized, s.Reachable = true, false }

func TestDecide_JoiningMachine(t *testing.T) {
	t.Parallel()
	joining := func(ago time.Duration) change { return machine("cp-9", started(state.Joining, ago)) }
	forgotten := func(m *state.Machine) { m.Membership = state.NotMember }
	runDecisions(t, map[string]decision{
		"NoCreate": {
			reason: "Machines join one at a time", snapshot: healthyState(1, withReplicas(3), joining(5*time.Minute)),
			want:    waitsFor(decide.ReasonMachineJoining, 10*time.Minute),
			message: []string{"cp-9 is joining", "replaced", "next step: Creating a Machine"},
		},
		"NoDelete": {
			reason: "the replacement must be a voter first", snapshot: healthyState(3, allOutdated, joining(time.Minute)),
			want: waitsFor(decide.ReasonMachineJoining, 14*time.Minute), message: []string{"next step: Deleting Machine cp-1"},
		},
		"NoOtherChange": {
			reason: "the join is reported", snapshot: healthyState(2, withReplicas(3), joining(time.Minute)),
			want: waitsFor(decide.ReasonMachineJoining, 14*time.Minute),
		},
		"WaitsForData": {
			reason: "the bootstrap data does not exist yet",
			snapshot: healthyState(1, withReplicas(3), machine("cp-9", unstarted(state.Joining), func(m *state.Machine) {
				m.Bootstrap.Written = false
			})),
			want: waitsFor(decide.ReasonMachineJoining, 15*time.Minute), message: []string{"bootstrap data"},
		},
		"WaitsForInfrastructure": {
			reason:   "the Machine is not provisioned yet",
			snapshot: healthyState(1, withReplicas(3), machine("cp-9", unstarted(state.Joining))),
			want:     waitsFor(decide.ReasonMachineJoining, 15*time.Minute),
			message:  []string{"infrastructure"},
		},
		"EtcdMemberDeleted": {
			reason:   "a member with a deleted EtcdMember still votes and is not overdue",
			snapshot: healthyState(3, withReplicas(5), machine("cp-2", forgotten)),
			want:     waits(decide.ReasonMachineJoining), message: []string{"Restart k0s"},
		},
		"Overdue": {
			reason: "the Machine never became a voter", snapshot: healthyState(3, withReplicas(5), joining(16*time.Minute)),
			want: deletes("cp-9", decide.ReasonJoinTimedOut), message: []string{"Remediating Machine cp-9"},
		},
		"OverdueWithUnhealthyMember": {
			reason:   "the deletion removes no voter",
			snapshot: healthyState(3, withReplicas(5), joining(time.Hour), machine("cp-2", unhealthyMember)),
			want:     deletes("cp-9", decide.ReasonJoinTimedOut),
		},
		"OverdueWithUnknownMembers": {
			reason:   "unknown health of other members does not block remediation",
			snapshot: healthyState(1, withReplicas(3), joining(time.Hour), machine("cp-1", healthUnknown)),
			want:     deletes("cp-9", decide.ReasonJoinTimedOut),
		},
		"OverdueWhileUnreachable": {
			reason:   "the Machine may have joined during the outage",
			snapshot: healthyState(3, withReplicas(5), joining(time.Hour), unreachable),
			want:     waits(decide.ReasonConnectionDown),
		},
		"OverdueWithoutHealthyMember": {
			reason:   "no healthy member exists that the Machine could join",
			snapshot: healthyState(1, withReplicas(3), joining(time.Hour), machine("cp-1", unhealthyMember)),
			want:     waits(decide.ReasonMachineJoining),
		},
		"Left": {
			reason:   "the member was removed manually",
			snapshot: healthyState(3, machine("cp-2", func(m *state.Machine) { m.Membership = state.Left })),
			want:     deletes("cp-2", decide.ReasonJoinTimedOut),
		},
		"NotStartedAndOutdated": {
			reason:   "the template was fixed",
			snapshot: healthyState(1, withReplicas(3), machine("cp-9", unstarted(state.Joining), outOfDate)),
			want:     deletes("cp-9", decide.ReasonNotJoined),
		},
		"OutdatedWhileItJoins": {
			reason:   "the Machine may never join with its old settings",
			snapshot: healthyState(1, withReplicas(3), machine("cp-9", started(state.Joining, time.Minute), outOfDate)),
			want:     deletes("cp-9", decide.ReasonNotJoined),
		},
		"NotStartedAndTooMany": {
			reason:   "an unprovisioned Machine is deleted before a member",
			snapshot: healthyState(3, machine("cp-9", unstarted(state.Joining))),
			want:     deletes("cp-9", decide.ReasonNotJoined),
		},
		"NotStartedButAnotherIsMarked": {
			reason:   "the annotation takes precedence",
			snapshot: healthyState(3, machine("cp-2", marked), machine("cp-9", unstarted(state.Joining))),
			want: waitsFor(
				decide.ReasonMachineJoining,
				15*time.Minute,
			),
			message: []string{"next step: Deleting Machine cp-2"},
		},
		"NotStartedButNeeded": {
			reason:   "the Machine replaces an outdated one",
			snapshot: healthyState(3, allOutdated, machine("cp-9", unstarted(state.Joining))),
			want:     waitsFor(decide.ReasonMachineJoining, 15*time.Minute),
		},
	})
}

func TestDecide_OrphanedMembers(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"Dead": {
			reason:   "a failed voter reduces fault tolerance",
			snapshot: healthyState(3, orphan(state.Unhealthy)),
			want: decide.Action{
				Kind:    decide.RequestLeave,
				Machine: "cp-0",
				Reason:  decide.ReasonOrphanedMember,
			},
			message: []string{"Removing etcd member cp-0"},
		},
		"Alive": {
			reason:   "an operator may have joined the member manually",
			snapshot: healthyState(3, orphan(state.Healthy)),
			want: waits(
				decide.ReasonOrphanedMember,
			),
			message: []string{"in the workload cluster: kubectl patch etcdmember cp-0"},
		},
		"BackupOlderThanRollout": {
			reason: "the orphaned member is the cluster, and the restored Machine no longer exists",
			snapshot: healthyState(1, orphan(state.Healthy),
				machine("cp-1", func(m *state.Machine) { m.Membership = state.Unregistered })),
			want: waits(decide.ReasonMachinesMissing), message: []string{"Do not delete", "Pause the Cluster"},
		},
		"RestoreInProgress": {
			reason:   "the member is one of the replicas",
			snapshot: healthyState(2, withReplicas(3), orphan(state.Healthy)),
			want:     waits(decide.ReasonMachinesMissing), message: []string{"etcd members cp-0"},
		},
		"RecentlyFailed": {
			reason: "a forced deletion is not an incomplete restore",
			snapshot: healthyState(2, withReplicas(3), orphan(state.HealthUnknown),
				func(s *state.State) { s.OrphanedMembers[0].ReportedHealth = state.Unhealthy }),
			want: waits(decide.ReasonOrphanedMember), message: []string{"unless it recovers"},
		},
		"NeededForQuorum": {
			reason:   "removal is not suggested while a replica is down",
			snapshot: healthyState(3, machine("cp-1", unhealthyMember), orphan(state.Healthy)),
			want:     waits(decide.ReasonOrphanedMember), message: []string{"Do not delete"},
		},
		"Unknown": {
			reason:   "only members that are known to be down are removed",
			snapshot: healthyState(3, withReplicas(1), orphan(state.HealthUnknown)),
			want:     waits(decide.ReasonOrphanedMember),
		},
		"WithUnhealthyMember": {
			reason:   "etcd responds, so the other members have quorum",
			snapshot: healthyState(3, machine("cp-1", unhealthyMember), orphan(state.Unhealthy)),
			want:     decide.Action{Kind: decide.RequestLeave, Machine: "cp-0", Reason: decide.ReasonOrphanedMember},
		},
		"Leaving": {
			reason: "the removal was already requested",
			snapshot: healthyState(3, withReplicas(5), func(s *state.State) {
				s.OrphanedMembers = []state.Machine{
					{Name: "cp-0", Membership: state.Voting, Leave: state.LeaveProgress{Requested: true}},
				}
			}),
			want: waits(decide.ReasonOrphanedMember), message: []string{"is leaving"},
		},
		"Left": {
			reason: "only the EtcdMember remains",
			snapshot: healthyState(3, func(s *state.State) {
				s.OrphanedMembers = []state.Machine{{Name: "cp-0", Membership: state.Left}}
			}),
			want: decide.Action{Kind: decide.RemoveObjects, Machine: "cp-0", Reason: decide.ReasonMemberLeft},
		},
	})
}
