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

func TestLeave_LeaderYieldsAndLastMemberRemains(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2")
	f.requestLeave("m1")
	f.steps(1)
	assert.Equal(t, "Waiting for another controller to take over", f.etcdMember("m1").Message)
	assert.Equal(t, k0snode.JoinedTrue, f.etcdMember("m1").Joined)
	f.steps(3)
	assert.Equal(t, []string{"m2"}, f.Voters())
	assert.Equal(t, "No such member ID", f.etcdMember("m1").Message)
	var released int
	for _, lease := range f.leases() {
		if *lease.Spec.HolderIdentity == "" {
			released++
		}
	}
	assert.Equal(t, 1, released)

	f.requestLeave("m2")
	f.steps(3)
	assert.Equal(t, []string{"m2"}, f.Voters())
	assert.Contains(t, f.etcdMember("m2").Message, "only active controller")
}

func TestLeave_RemovesFailedMemberAfterTimeout(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	f.Kill("m3")
	f.requestLeave("m3")
	f.steps(2)
	assert.Equal(t, "Member is still active; waiting for it to shutdown", f.etcdMember("m3").Message,
		"the lease has not expired yet")
	f.clock.Step(2 * time.Minute)
	f.steps(2)
	assert.Equal(t, "Member is offline; waiting for it to leave", f.etcdMember("m3").Message)
	assert.Len(t, f.Voters(), 3)
	f.clock.Step(4 * time.Minute)
	f.steps(1)
	assert.Equal(t, []string{"m1", "m2"}, f.Voters())
	assert.Equal(t, k0snode.JoinedFalse, f.etcdMember("m3").Joined)
}

func TestLeave_RequiresLease(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	f.Kill("m3")
	lease := k0snode.LeaseObject(f.etcdMember("m3").Lease)
	require.NoError(t, f.workload.Delete(t.Context(), lease))
	f.requestLeave("m3")
	f.steps(2)
	assert.Equal(t, "No k0s controller lease found", f.etcdMember("m3").Message)
	assert.Len(t, f.Voters(), 3)
}

func TestLeave_RestartClearsRequest(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	f.Kill("m3")
	f.requestLeave("m3")
	f.steps(1)
	before := f.etcdMember("m3")
	assert.True(t, before.Leave)
	f.Restart("m3")
	f.steps(2)
	after := f.etcdMember("m3")
	assert.False(t, after.Leave)
	assert.NotEqual(t, before.Invocation, after.Invocation)
	assert.Equal(t, before.Lease, after.Lease)
	assert.Len(t, f.Voters(), 3)

	f.Kill("m3")
	f.Restart("m3")
	f.steps(1)
	assert.NotEqual(t, after.Invocation, f.etcdMember("m3").Invocation)
}

func TestLeave_EvictionSkipsTimeout(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	f.Kill("m3")
	f.requestLeave("m3")
	member := k0snode.EtcdMemberObject("m3")
	require.NoError(t, f.workload.Get(t.Context(), client.ObjectKey{Name: "m3"}, member))
	require.NoError(t, apply.New(f.workload, "test").ApplyExisting(t.Context(), member, k0snode.EvictionPatch("m3")))
	f.steps(1)
	assert.Equal(t, []string{"m1", "m2"}, f.Voters())
}

func TestMemberList_RemovesMemberFirst(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	requestedAt := f.clock.Now().Truncate(time.Second)
	removed := f.etcdMember("m3").PeerAddress
	request := k0snode.MemberListObject()
	require.NoError(t, f.workload.Get(t.Context(), client.ObjectKeyFromObject(request), request))
	k0snode.RequestMemberList(request, requestedAt, removed)
	require.NoError(t, f.workload.Update(t.Context(), request))
	f.steps(1)
	list, err := k0snode.Reader{Leases: f.workload}.MemberList(t.Context())
	require.NoError(t, err)
	assert.Equal(t, k0snode.MemberList{
		RequestedAt: requestedAt.UTC(), RemoveAddress: removed, AsOf: requestedAt.UTC(), Peers: []k0snode.Peer{
			{Name: "m1", Address: f.etcdMember("m1").PeerAddress}, {Name: "m2", Address: f.etcdMember("m2").PeerAddress},
		},
	}, list)
	assert.Equal(t, []string{"m1", "m2"}, f.Voters())
}
