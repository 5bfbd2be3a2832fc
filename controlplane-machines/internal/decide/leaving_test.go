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

// notSeen has its bootstrap data and no EtcdMember; its token was revoked so long ago.
func notSeen(revoked time.Duration) func(*state.Machine) {
	return func(m *state.Machine) {
		m.Membership, m.WasMember, m.Health = state.NotSeen, false, state.HealthUnknown
		m.Address, m.Leave.TokenRevoked = "10.0.0.1", now.Add(-revoked)
	}
}

// listed is etcd's own answer to a question of a while ago.
func listed(ago time.Duration, names ...string) change {
	return func(s *state.State) {
		s.Etcd.List = k0snode.MemberList{Asked: now.Add(-ago), Answered: now.Add(-ago)}
		for _, name := range names {
			s.Etcd.List.Peers = append(s.Etcd.List.Peers, k0snode.Peer{Name: name, Address: "10.0.0." + name[3:]})
		}
	}
}

// alive are members whose etcd has answered, too.
func alive(names ...string) change {
	return func(s *state.State) {
		for _, name := range names {
			s.Etcd.List.Peers = append(s.Etcd.List.Peers, k0snode.Peer{Name: name, Alive: true})
		}
	}
}

func remains(m *state.Machine) { m.Leave.Remains = state.Remains{EtcdMember: m.Name} }

func asked(m *state.Machine) { m.Leave.Asked, m.Leave.Guarded = true, true }

// TestLeave: what is done about cp-1, which is being deleted and drained.
func TestLeave(t *testing.T) {
	t.Parallel()
	cp1 := func(do ...func(*state.Machine)) change {
		return machine("cp-1", append([]func(*state.Machine){drained}, do...)...)
	}
	cases := map[string]struct {
		reason string
		state  state.State
		kind   decide.Kind
		why    string
	}{
		"Orderly": {"the others are a quorum", atRest(3, cp1()), decide.RequestLeave, decide.ReasonLeaveRequested},
		"NotDrained": {
			"pods move first", atRest(3, cp1(func(m *state.Machine) { m.Leave.Drained = false })),
			decide.Wait, decide.ReasonWaitingForDrain,
		},
		"OtherHooks": {
			"with ours the machine ends", atRest(3, cp1(func(m *state.Machine) { m.Leave.OtherHooks = []string{"x"} })),
			decide.Wait, decide.ReasonWaitingForOtherHooks,
		},
		"Released": {
			"nothing holds it", atRest(3, cp1(func(m *state.Machine) { m.Leave.Hook = false })),
			decide.Wait, decide.ReasonReleased,
		},
		"Silence": {
			"D1, D3: however long it lasts, whoever has just started", atRest(3, noContact, cp1(func(m *state.Machine) {
				m.DeletingSince, m.Membership = now.Add(-100*time.Hour), state.Unknown
			})), decide.Wait, decide.ReasonWaitingForAPI,
		},
		"TheOnlyOne": {
			"D2: its data would go with it", atRest(1, cp1()), decide.Wait, decide.ReasonWaitingForSuccessor,
		},
		"TheOnlyOneAndASuccessor": {
			"which has the data", atRest(2, want(1), cp1()), decide.RequestLeave, decide.ReasonLeaveRequested,
		},
		"OneOfTheLastTwo": {
			"with three replicas there are always two copies", atRest(2, want(3), cp1()),
			decide.Wait, decide.ReasonWaitingForSuccessor,
		},
		"DeadBesideOne": {
			"it holds nothing that could be saved", atRest(2, want(3), cp1(sick)),
			decide.RequestLeave, decide.ReasonLeaveRequested,
		},
		"BesideADeadOne": {
			"one of two would be left", atRest(4, want(3), cp1(), machine("cp-2", sick), machine("cp-3", sick)),
			decide.Wait, decide.ReasonWaitingForSuccessor,
		},
		"QuorumAtRisk": {
			"two of four would be left", atRest(5, cp1(), machine("cp-2", sick), machine("cp-3", sick)),
			decide.Wait, decide.ReasonWaitingForQuorum,
		},
		"DeadAtRisk": {
			"others may vote whose API server is down",
			atRest(5, cp1(sick), machine("cp-2", sick), machine("cp-3", sick)),
			decide.AskEtcd, decide.ReasonWaitingForQuorum,
		},
		"SilentAtRisk": {
			"it gives no vote, and three others do",
			atRest(
				5,
				cp1(sick),
				machine("cp-2", sick),
				machine("cp-3", sick),
				listed(time.Minute, "cp-1"),
				alive("cp-2", "cp-4", "cp-5"),
			),
			decide.RequestLeave,
			decide.ReasonLeaveRequested,
		},
		"AliveAndUseless": {
			"its etcd works and its API server does not; three others are enough",
			atRest(
				5, cp1(sick), machine("cp-2", sick), machine("cp-3", sick), listed(time.Minute),
				alive("cp-1", "cp-2", "cp-3", "cp-4", "cp-5"),
			),
			decide.RequestLeave,
			decide.ReasonLeaveRequested,
		},
		"AliveAndNeeded": {
			"without its vote two of four are left",
			atRest(
				5, cp1(sick), machine("cp-2", sick), machine("cp-3", sick), listed(time.Minute, "cp-2", "cp-3"),
				alive("cp-1", "cp-4", "cp-5"),
			),
			decide.Wait,
			decide.ReasonWaitingForQuorum,
		},
		"AllSilent": {
			"the machine that was asked could ask nobody",
			atRest(
				5,
				cp1(sick),
				machine("cp-2", sick),
				machine("cp-3", sick),
				listed(time.Minute, "cp-1", "cp-2", "cp-3", "cp-4", "cp-5"),
			),
			decide.Wait,
			decide.ReasonWaitingForQuorum,
		},
		"SilentLongAgo": {
			"it may be back",
			atRest(
				5,
				cp1(sick),
				machine("cp-2", sick),
				machine("cp-3", sick),
				listed(time.Hour, "cp-1"),
				alive("cp-2", "cp-4", "cp-5"),
			),
			decide.AskEtcd,
			decide.ReasonWaitingForQuorum,
		},
		"Turn": {
			"one at a time", atRest(5, cp1(), machine("cp-2", drained, asked)), decide.Wait, decide.ReasonWaitingForTurn,
		},
		"Asked": {"k0s does it", atRest(3, cp1(asked)), decide.Wait, decide.ReasonWaitingForLeave},
		"AskedAndDead": {
			"it cannot leave by itself", atRest(3, cp1(asked, sick)), decide.Evict, decide.ReasonLeaveRequested,
		},
		"AskedAndLeaving": {
			"it leaves by itself", atRest(3, cp1(asked, sick, func(m *state.Machine) { m.Leave.Itself = true })),
			decide.Wait, decide.ReasonWaitingForLeave,
		},
		"Left": {
			"it costs nothing", atRest(3, cp1(func(m *state.Machine) { m.Membership = state.Left })),
			decide.Release, decide.ReasonMemberLeft,
		},
		"LeftSomething": {
			"its objects go first", atRest(3, cp1(remains, func(m *state.Machine) { m.Membership = state.Left })),
			decide.RemoveObjects, decide.ReasonMemberLeft,
		},
		"NotSeen": {
			"N1: it may join until its token is worthless",
			atRest(3, cp1(notSeen(0), func(m *state.Machine) { m.Leave.TokenRevoked = time.Time{} })),
			decide.RevokeToken, decide.ReasonWaitingForJoin,
		},
		"NotSeenYet": {
			"its last call may still be answered", atRest(3, cp1(notSeen(time.Second))),
			decide.Wait, decide.ReasonWaitingForJoin,
		},
		"NotSeenAsks": {
			"only etcd knows", atRest(3, cp1(notSeen(time.Hour))), decide.AskEtcd, decide.ReasonWaitingForEtcd,
		},
		"NotSeenOldAnswer": {
			"it may have joined after that", atRest(3, cp1(notSeen(time.Hour)), listed(time.Hour, "cp-2", "cp-3")),
			decide.AskEtcd, decide.ReasonWaitingForEtcd,
		},
		"NotSeenNoAnswer": {
			"without a fresh answer it is held", atRest(3, cp1(notSeen(time.Hour)), func(s *state.State) {
				s.Etcd.List.Asked = now.Add(-30 * time.Minute)
			}), decide.Wait, decide.ReasonWaitingForEtcd,
		},
		"NoMember": {
			"etcd says so", atRest(3, cp1(notSeen(time.Hour)), listed(time.Minute, "cp-2", "cp-3")),
			decide.Release, decide.ReasonNeverJoined,
		},
		"MemberThatNeverServed": {
			"N1: its vote goes first", atRest(2, want(1), cp1(notSeen(time.Hour)), listed(time.Minute, "cp-1", "cp-2")),
			decide.AskEtcd, decide.ReasonLeaveRequested,
		},
		"MemberThatNeverServedIsNeeded": {
			"the other one does not work", atRest(2, want(1), cp1(notSeen(time.Hour)), machine("cp-2", sick),
				listed(time.Minute, "cp-1", "cp-2")),
			decide.Wait, decide.ReasonWaitingForSuccessor,
		},
		"NeverGivenData": {
			"it cannot have joined", atRest(3, noContact, cp1(func(m *state.Machine) {
				m.Membership, m.WasMember, m.Data = state.NotMember, false, state.Data{}
			})), decide.Release, decide.ReasonNeverJoined,
		},
		"FirstThatNeverBegan": {
			"there is no cluster", fresh(machine("cp-1", started(state.First, time.Hour), drained)),
			decide.Release, decide.ReasonNeverJoined,
		},
		"ClusterDeleted": {
			"nobody needs the quorum", atRest(3, noContact, cp1(), func(s *state.State) { s.Deletion.Requested = true }),
			decide.Release, decide.ReasonClusterDeleted,
		},
		"ClusterDeletedWithWorkers": {
			"they are drained through it", atRest(3, cp1(), func(s *state.State) {
				s.Deletion = state.Deletion{Requested: true, Workers: 1}
			}), decide.RequestLeave, decide.ReasonLeaveRequested,
		},
		"Elsewhere": {
			"there is nothing to leave", atRest(3, cp1(), elsewhereStored), decide.Release, decide.ReasonNoMembers,
		},
		"ElsewhereTheOnlyOne": {
			"somebody has to answer", atRest(1, cp1(), elsewhereStored), decide.Wait, decide.ReasonWaitingForSuccessor,
		},
		"ElsewhereSilent": {
			"it may be the only one that works", atRest(1, cp1(healthUnknown), elsewhereStored, noContact),
			decide.Wait, decide.ReasonWaitingForAPI,
		},
		"ElsewhereNeverSeen": {
			"nobody has been served by it", atRest(1, cp1(notSeen(0)), elsewhereStored, noContact),
			decide.Release, decide.ReasonNoMembers,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			step := decide.Leave(&tc.state, tc.state.Machine("cp-1"))
			want := decide.Action{Kind: tc.kind, Reason: tc.why, Machine: "cp-1"}
			ignored := cmpopts.IgnoreFields(decide.Action{}, "Message", "After", "Address")
			assert.Empty(t, cmp.Diff(want, step, ignored), "%s; message: %s", tc.reason, step.Message)
			assert.NotEmpty(t, step.Message)
		})
	}
}

// TestOrderOfLeaving: who leaves first is the one whose leaving keeps the quorum, not the one that was deleted first (D6).
func TestOrderOfLeaving(t *testing.T) {
	t.Parallel()
	dead := func(m *state.Machine) { sick(m); drained(m) }
	decided(t, map[string]decision{
		"TheDeadOne": {
			reason: "the healthy one is needed until then", snapshot: atRest(3, machine("cp-1", drained), machine("cp-3", dead)),
			want: decide.Action{Kind: decide.RequestLeave, Machine: "cp-3", Reason: decide.ReasonLeaveRequested},
		},
		"ASuccessorForTheOnlyOne": {
			reason:   "kubectl delete machine replaces, also the only one",
			snapshot: atRest(1, machine("cp-1", drained), recorded("cp-9")),
			want:     creates("cp-9", decide.ReasonScalingUp),
		},
		"ASuccessorThatDies": {
			reason: "another one is made", snapshot: atRest(1, machine("cp-1", drained),
				machine("cp-9", started(state.Joining, time.Hour))),
			want: deletes("cp-9", decide.ReasonJoinTimedOut),
		},
	})
}
