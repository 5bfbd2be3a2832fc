// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/quorum"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// TestQuorum counts every kind of member at once.
func TestQuorum(t *testing.T) {
	t.Parallel()
	voting, given := state.Voting, state.Data{Written: true}
	hooked := state.Leave{Hook: true}
	s := state.State{
		Machines: []state.Machine{
			{Name: "healthy", Parts: whole, Membership: voting, Health: state.Healthy},
			{Name: "held", Parts: whole, Membership: voting, Health: state.Healthy, DeletingSince: testenv.Now, Leave: hooked},
			{Name: "ending", Parts: whole, Membership: voting, Health: state.Healthy, DeletingSince: testenv.Now},
			{Name: "asked", Parts: whole, Membership: voting, Health: state.Healthy, Leave: state.Leave{Asked: true}},
			{Name: "sick", Parts: whole, Membership: voting, Health: state.Unhealthy},
			{Name: "unknown", Parts: whole, Membership: state.Unknown},
			{Name: "forgotten", Parts: whole, Membership: state.NotSeen, WasMember: true},
			{Name: "not seen", Parts: whole, Membership: state.NotSeen, Data: given},
			{Name: "waiting", Parts: whole, Membership: state.NotMember},
			{Name: "left", Parts: whole, Membership: state.Left, Data: given},
			{Name: "left and forgotten", Parts: whole, Membership: state.NotSeen, Data: given, HasLeft: true},
			{Name: "half-made", Parts: state.Parts{Infrastructure: true}},
		},
		Strays: []state.Machine{
			{Name: "stray", Membership: voting, Health: state.Healthy},
			{Name: "dead-stray", Membership: voting, Health: state.Unhealthy},
			{Name: "gone-stray", Membership: state.Left},
		},
	}
	assert.Equal(t, quorum.Votes{Voting: 10, Healthy: 3}, s.QuorumWithout(""))
	assert.Equal(t, quorum.Votes{Voting: 9, Healthy: 2}, s.QuorumWithout("healthy"))
	assert.Equal(t, quorum.Votes{Voting: 9, Healthy: 3}, s.QuorumWithout("dead-stray"))
	assert.Equal(t, s.QuorumWithout(""), s.QuorumWithout("waiting"), "it has no vote to lose")
}

// TestLearnersHaveNoVote: what never started after it was added to etcd holds nobody.
func TestLearnersHaveNoVote(t *testing.T) {
	t.Parallel()
	given := state.Data{Written: true}
	s := state.State{
		Now: testenv.Now,
		Machines: []state.Machine{
			{Name: "works", Parts: whole, Membership: state.Voting, Health: state.Healthy, Address: "10.0.0.1"},
			{Name: "died", Parts: whole, Membership: state.NotSeen, Data: given, Address: "10.0.0.2"},
			{Name: "died-too", Parts: whole, Membership: state.NotSeen, Data: given, Address: "10.0.0.3"},
		},
		Etcd: state.Etcd{Managed: true, List: k0snode.MemberList{Answered: testenv.Now, Peers: []k0snode.Peer{
			{Name: "works", Address: "10.0.0.1", Alive: true},
			{Address: "10.0.0.2"},
			{Address: "10.0.0.3"},
		}}},
	}
	assert.True(t, s.IsDispensable(&s.Machines[1]))
	s.Etcd.List.Peers[2].Name = "died-too"
	assert.False(t, s.IsDispensable(&s.Machines[1]), "one that has started may vote")
}
