// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// unregistered simulates a Machine with bootstrap data but no EtcdMember, whose token was revoked the given time ago.
func unregistered(revoked time.Duration) func(*state.Machine) {
	return func(m *state.Machine) {
		m.Membership, m.WasMember, m.Health = state.Unregistered, false, state.HealthUnknown
		m.Address, m.Leave.TokenRevoked = "10.0.0.1", now.Add(-revoked)
	}
}

// listed sets a member list of the given age.
func listed(ago time.Duration, names ...string) change {
	return func(s *state.State) {
		s.Etcd.List = k0snode.MemberList{RequestedAt: now.Add(-ago), AsOf: now.Add(-ago)}
		for _, name := range names {
			s.Etcd.List.Peers = append(s.Etcd.List.Peers, k0snode.Peer{Name: name, Address: "10.0.0." + name[3:]})
		}
	}
}

// alive adds responding members to the member list.
func alive(names ...string) change {
	return func(s *state.State) {
		for _, name := range names {
			s.Etcd.List.Peers = append(s.Etcd.List.Peers, k0snode.Peer{Name: name, Alive: true})
		}
	}
}

func withK0sObjects(m *state.Machine) { m.Leave.Objects = state.K0sObjectNames{EtcdMember: m.Name} }

func leaveRequested(m *state.Machine) { m.Leave.Requested, m.Leave.Graceful = true, true }

// TestDeletionStep checks the next step for cp-1, which is deleted and drained.
func TestDeletionStep(t *testing.T) {
	t.Parallel()
	cp1 := func(do ...func(*state.Machine)) change {
		return machine("cp-1", append([]func(*state.Machine){drained}, do...)...)
	}
	cases := map[string]struct {
		reason     string
		state      state.State
		kind       decide.Kind
		wantReason string
	}{
		"Orderly": {
			"the other members have quorum",
			healthyState(3, cp1()),
			decide.RequestLeave,
			decide.ReasonLeaveRequested,
		},
		"NotDrained": {
			"the Node must be drained first", healthyState(3, cp1(func(m *state.Machine) { m.Leave.Drained = false })),
			decide.Wait, decide.ReasonWaitingForDrain,
		},
		"OtherHooks": {
			"other hooks must finish first", healthyState(3, cp1(func(m *state.Machine) { m.Leave.OtherHooks = []string{"x"} })),
			decide.Wait, decide.ReasonWaitingForOtherHooks,
		},
		"Released": {
			"the hook is already removed", healthyState(3, cp1(func(m *state.Machine) { m.Leave.HasHook = false })),
			decide.Wait, decide.ReasonReleased,
		},
		"Unreachable": {
			"no outage is long enough to justify a release", healthyState(3, unreachable, cp1(func(m *state.Machine) {
				m.DeletingSince, m.Membership = now.Add(-100*time.Hour), state.Unknown
			})), decide.Wait, decide.ReasonWaitingForAPI,
		},
		"LastMember": {
			"the only copy of the data would be lost", healthyState(1, cp1()), decide.Wait, decide.ReasonWaitingForReplacement,
		},
		"LastMemberWithReplacement": {
			"the replacement has the data",
			healthyState(2, withReplicas(1), cp1()),
			decide.RequestLeave,
			decide.ReasonLeaveRequested,
		},
		"OneOfTheLastTwo": {
			"with three replicas there are always two copies", healthyState(2, withReplicas(3), cp1()),
			decide.Wait, decide.ReasonWaitingForReplacement,
		},
		"FailedWithOneHealthyPeer": {
			"a failed member provides no usable copy", healthyState(2, withReplicas(3), cp1(unhealthyMember)),
			decide.RequestLeave, decide.ReasonLeaveRequested,
		},
		"HealthyWithFailedPeers": {
			"only one healthy member would remain",
			healthyState(4, withReplicas(3), cp1(), machine("cp-2", unhealthyMember), machine("cp-3", unhealthyMember)),
			decide.Wait,
			decide.ReasonWaitingForReplacement,
		},
		"QuorumAtRisk": {
			"only two of four members would be healthy",
			healthyState(5, cp1(), machine("cp-2", unhealthyMember), machine("cp-3", unhealthyMember)),
			decide.Wait,
			decide.ReasonWaitingForQuorum,
		},
		"FailedWithQuorumAtRisk": {
			"members whose API server is down may still vote",
			healthyState(5, cp1(unhealthyMember), machine("cp-2", unhealthyMember), machine("cp-3", unhealthyMember)),
			decide.QueryEtcd, decide.ReasonWaitingForQuorum,
		},
		"FailedWithRespondingPeers": {
			"the member is down and three others respond",
			healthyState(
				5,
				cp1(unhealthyMember),
				machine("cp-2", unhealthyMember),
				machine("cp-3", unhealthyMember),
				listed(time.Minute, "cp-1"),
				alive("cp-2", "cp-4", "cp-5"),
			),
			decide.RequestLeave,
			decide.ReasonLeaveRequested,
		},
		"AliveAndDispensable": {
			"only the member's etcd runs, and the others have quorum",
			healthyState(
				5, cp1(unhealthyMember), machine("cp-2", unhealthyMember), machine("cp-3", unhealthyMember), listed(time.Minute),
				alive("cp-1", "cp-2", "cp-3", "cp-4", "cp-5"),
			),
			decide.RequestLeave,
			decide.ReasonLeaveRequested,
		},
		"AliveAndNeeded": {
			"only two of the four other members respond",
			healthyState(
				5,
				cp1(unhealthyMember),
				machine("cp-2", unhealthyMember),
				machine("cp-3", unhealthyMember),
				listed(time.Minute, "cp-2", "cp-3"),
				alive("cp-1", "cp-4", "cp-5"),
			),
			decide.Wait,
			decide.ReasonWaitingForQuorum,
		},
		"NoMemberResponds": {
			"the reporting controller could not reach any member",
			healthyState(
				5,
				cp1(unhealthyMember),
				machine("cp-2", unhealthyMember),
				machine("cp-3", unhealthyMember),
				listed(time.Minute, "cp-1", "cp-2", "cp-3", "cp-4", "cp-5"),
			),
			decide.Wait,
			decide.ReasonWaitingForQuorum,
		},
		"StaleMemberList": {
			"the member list is too old",
			healthyState(
				5,
				cp1(unhealthyMember),
				machine("cp-2", unhealthyMember),
				machine("cp-3", unhealthyMember),
				listed(time.Hour, "cp-1"),
				alive("cp-2", "cp-4", "cp-5"),
			),
			decide.QueryEtcd,
			decide.ReasonWaitingForQuorum,
		},
		"OtherMemberLeaving": {
			"one at a time",
			healthyState(5, cp1(), machine("cp-2", drained, leaveRequested)),
			decide.Wait,
			decide.ReasonWaitingForOtherMember,
		},
		"LeaveRequested": {
			"k0s performs the removal",
			healthyState(3, cp1(leaveRequested)),
			decide.Wait,
			decide.ReasonWaitingForLeave,
		},
		"RequestedAndFailed": {
			"a failed member cannot remove itself",
			healthyState(3, cp1(leaveRequested, unhealthyMember)),
			decide.Evict,
			decide.ReasonLeaveRequested,
		},
		"RequestedAndLeaving": {
			"the member is removing itself",
			healthyState(3, cp1(leaveRequested, unhealthyMember, func(m *state.Machine) { m.Leave.RemovingItself = true })),
			decide.Wait,
			decide.ReasonWaitingForLeave,
		},
		"Left": {
			"quorum is not affected", healthyState(3, cp1(func(m *state.Machine) { m.Membership = state.Left })),
			decide.Release, decide.ReasonMemberLeft,
		},
		"LeftWithObjects": {
			"the k0s objects are deleted first",
			healthyState(3, cp1(withK0sObjects, func(m *state.Machine) { m.Membership = state.Left })),
			decide.RemoveObjects,
			decide.ReasonMemberLeft,
		},
		"Unregistered": {
			"the machine can join until its token is revoked",
			healthyState(3, cp1(unregistered(0), func(m *state.Machine) { m.Leave.TokenRevoked = time.Time{} })),
			decide.RevokeToken, decide.ReasonWaitingForJoin,
		},
		"UnregisteredJustRevoked": {
			"a join request may still be in flight", healthyState(3, cp1(unregistered(time.Second))),
			decide.Wait, decide.ReasonWaitingForJoin,
		},
		"UnregisteredQueriesEtcd": {
			"only etcd can confirm the membership",
			healthyState(3, cp1(unregistered(time.Hour))),
			decide.QueryEtcd,
			decide.ReasonWaitingForEtcd,
		},
		"UnregisteredStaleList": {
			"the machine may have joined after the list was taken",
			healthyState(3, cp1(unregistered(time.Hour)), listed(time.Hour, "cp-2", "cp-3")),
			decide.QueryEtcd,
			decide.ReasonWaitingForEtcd,
		},
		"UnregisteredNoResponse": {
			"a recent member list is required", healthyState(3, cp1(unregistered(time.Hour)), func(s *state.State) {
				s.Etcd.List.RequestedAt = now.Add(-30 * time.Minute)
			}), decide.Wait, decide.ReasonWaitingForEtcd,
		},
		"NoMember": {
			"etcd does not list the machine", healthyState(3, cp1(unregistered(time.Hour)), listed(time.Minute, "cp-2", "cp-3")),
			decide.Release, decide.ReasonNeverJoined,
		},
		"UnregisteredMember": {
			"the member must be removed first",
			healthyState(2, withReplicas(1), cp1(unregistered(time.Hour)), listed(time.Minute, "cp-1", "cp-2")),
			decide.QueryEtcd,
			decide.ReasonLeaveRequested,
		},
		"UnregisteredMemberIsNeeded": {
			"the other member is unhealthy",
			healthyState(2, withReplicas(1), cp1(unregistered(time.Hour)), machine("cp-2", unhealthyMember),
				listed(time.Minute, "cp-1", "cp-2")),
			decide.Wait,
			decide.ReasonWaitingForReplacement,
		},
		"NoBootstrapData": {
			"it cannot have joined", healthyState(3, unreachable, cp1(func(m *state.Machine) {
				m.Membership, m.WasMember, m.Bootstrap = state.NotMember, false, state.BootstrapData{}
			})), decide.Release, decide.ReasonNeverJoined,
		},
		"NeverInitialized": {
			"there is no cluster", uninitialized(machine("cp-1", started(state.First, time.Hour), drained)),
			decide.Release, decide.ReasonNeverJoined,
		},
		"ClusterDeleted": {
			"quorum no longer matters",
			healthyState(3, unreachable, cp1(), func(s *state.State) { s.Deletion.Requested = true }),
			decide.Release,
			decide.ReasonClusterDeleted,
		},
		"ClusterDeletedWithWorkers": {
			"the workers still need the API server", healthyState(3, cp1(), func(s *state.State) {
				s.Deletion = state.Deletion{Requested: true, Workers: 1}
			}), decide.RequestLeave, decide.ReasonLeaveRequested,
		},
		"ExternalStorage": {
			"there is nothing to leave", healthyState(3, cp1(), externalStorage), decide.Release, decide.ReasonNoMembers,
		},
		"ExternalStorageLastController": {
			"one controller must serve the API",
			healthyState(1, cp1(), externalStorage),
			decide.Wait,
			decide.ReasonWaitingForReplacement,
		},
		"ExternalStorageUnreachable": {
			"the controller may be the only healthy one", healthyState(1, cp1(healthUnknown), externalStorage, unreachable),
			decide.Wait, decide.ReasonWaitingForAPI,
		},
		"ExternalStorageNeverRan": {
			"the controller never ran", healthyState(1, cp1(unregistered(0)), externalStorage, unreachable),
			decide.Release, decide.ReasonNoMembers,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			step := decide.DeletionStep(&tc.state, tc.state.Machine("cp-1"))
			want := decide.Action{Kind: tc.kind, Reason: tc.wantReason, Machine: "cp-1"}
			ignored := cmpopts.IgnoreFields(decide.Action{}, "Update", "Message", "RequeueAfter", "Address")
			assert.Empty(t, cmp.Diff(want, step, ignored), "%s; message: %s", tc.reason, step.Message)
			assert.NotEmpty(t, step.Message)
		})
	}
}

func TestDecide_RemovalOrderPreservesQuorum(t *testing.T) {
	t.Parallel()
	dead := func(m *state.Machine) { unhealthyMember(m); drained(m) }
	runDecisions(t, map[string]decision{
		"FailedMemberFirst": {
			reason:   "the healthy member is needed until the failed one is removed",
			snapshot: healthyState(3, machine("cp-1", drained), machine("cp-3", dead)),
			want:     decide.Action{Kind: decide.RequestLeave, Machine: "cp-3", Reason: decide.ReasonLeaveRequested},
		},
		"ReplacesLastMember": {
			reason:   "deleting the only Machine replaces it",
			snapshot: healthyState(1, machine("cp-1", drained), reserved("cp-9")),
			want:     creates("cp-9", decide.ReasonScalingUp),
		},
		"ReplacementFails": {
			reason: "a failed replacement is remediated", snapshot: healthyState(1, machine("cp-1", drained),
				machine("cp-9", started(state.Joining, time.Hour))),
			want: deletes("cp-9", decide.ReasonJoinTimedOut),
		},
	})
}
