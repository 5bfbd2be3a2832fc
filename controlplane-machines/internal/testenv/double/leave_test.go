// SPDX-License-Identifier: Apache-2.0

package double_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/apply"
)

// TestLeaderYields: the leader hands over before it leaves, and the last controller stays.
func TestLeaderYields(t *testing.T) {
	w := newWorld(t)
	w.members(nil, "m1", "m2")
	w.askToLeave("m1")
	w.turns(1)
	assert.Equal(t, "Waiting for another controller to take over", w.etcdMember("m1").Message)
	assert.Equal(t, k0snode.JoinedTrue, w.etcdMember("m1").Joined)
	w.turns(3)
	assert.Equal(t, []string{"m2"}, w.Voters())
	assert.Equal(t, "No such member ID", w.etcdMember("m1").Message)
	var released int
	for _, lease := range w.leases() {
		if *lease.Spec.HolderIdentity == "" {
			released++
		}
	}
	assert.Equal(t, 1, released)

	w.askToLeave("m2")
	w.turns(3)
	assert.Equal(t, []string{"m2"}, w.Voters())
	assert.Contains(t, w.etcdMember("m2").Message, "only active controller")
}

// TestDeadMemberLeaves: the leader removes it when its lease has been old for long enough.
func TestDeadMemberLeaves(t *testing.T) {
	w := newWorld(t)
	w.members(nil, "m1", "m2", "m3")
	w.Kill("m3")
	w.askToLeave("m3")
	w.turns(2)
	assert.Equal(t, "Member is still active; waiting for it to shutdown", w.etcdMember("m3").Message,
		"its lease is good yet")
	w.clock.Step(2 * time.Minute)
	w.turns(2)
	assert.Equal(t, "Member is offline; waiting for it to leave", w.etcdMember("m3").Message)
	assert.Len(t, w.Voters(), 3)
	w.clock.Step(4 * time.Minute)
	w.turns(1)
	assert.Equal(t, []string{"m1", "m2"}, w.Voters())
	assert.Equal(t, k0snode.JoinedFalse, w.etcdMember("m3").Joined)
}

func TestLeaveNeedsTheLease(t *testing.T) {
	w := newWorld(t)
	w.members(nil, "m1", "m2", "m3")
	w.Kill("m3")
	lease := k0snode.LeaseObject(w.etcdMember("m3").Lease)
	require.NoError(t, w.workload.Delete(t.Context(), lease))
	w.askToLeave("m3")
	w.turns(2)
	assert.Equal(t, "No k0s controller lease found", w.etcdMember("m3").Message)
	assert.Len(t, w.Voters(), 3)
}

// TestRestartWithdraws: a controller that starts again is another start of k0s, and stays.
func TestRestartWithdraws(t *testing.T) {
	w := newWorld(t)
	w.members(nil, "m1", "m2", "m3")
	w.Kill("m3")
	w.askToLeave("m3")
	w.turns(1)
	before := w.etcdMember("m3")
	assert.True(t, before.Leave)
	w.Restart("m3")
	w.turns(2)
	after := w.etcdMember("m3")
	assert.False(t, after.Leave)
	assert.NotEqual(t, before.Invocation, after.Invocation)
	assert.Equal(t, before.Lease, after.Lease)
	assert.Len(t, w.Voters(), 3)

	w.Kill("m3")
	w.Restart("m3")
	w.turns(1)
	assert.NotEqual(t, after.Invocation, w.etcdMember("m3").Invocation)
}

// TestNobodyWaitsForTheDead: where the invocation is not named, the leader removes a member at once.
func TestNobodyWaitsForTheDead(t *testing.T) {
	w := newWorld(t)
	w.members(nil, "m1", "m2", "m3")
	w.Kill("m3")
	w.askToLeave("m3")
	member := k0snode.EtcdMemberObject("m3")
	require.NoError(t, w.workload.Get(t.Context(), client.ObjectKey{Name: "m3"}, member))
	require.NoError(t, apply.New(w.workload, "test").ApplyExisting(t.Context(), member, k0snode.Unguarded("m3")))
	w.turns(1)
	assert.Equal(t, []string{"m1", "m2"}, w.Voters())
}

// TestMemberList: the members are listed for whom asks, without the one that is to be removed.
func TestMemberList(t *testing.T) {
	w := newWorld(t)
	w.members(nil, "m1", "m2", "m3")
	asked := w.clock.Now().Truncate(time.Second)
	removed := w.etcdMember("m3").PeerAddress
	require.NoError(t, apply.New(w.workload, "test").Apply(t.Context(), nil, k0snode.Question(asked, removed)))
	w.turns(1)
	list, err := k0snode.Reader{Leases: w.workload}.MemberList(t.Context())
	require.NoError(t, err)
	assert.Equal(t, k0snode.MemberList{
		Asked: asked.UTC(), Removes: removed, Answered: asked.UTC(), Peers: []k0snode.Peer{
			{Name: "m1", Address: w.etcdMember("m1").PeerAddress}, {Name: "m2", Address: w.etcdMember("m2").PeerAddress},
		},
	}, list)
	assert.Equal(t, []string{"m1", "m2"}, w.Voters())
}
