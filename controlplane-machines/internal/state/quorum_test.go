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

func TestQuorumWithout(t *testing.T) {
	t.Parallel()
	voting, written := state.Voting, state.BootstrapData{Written: true}
	hooked := state.LeaveProgress{HasHook: true}
	s := state.State{
		Machines: []state.Machine{
			{Name: "healthy", Parts: allParts, Membership: voting, Health: state.Healthy},
			{
				Name:          "deleting",
				Parts:         allParts,
				Membership:    voting,
				Health:        state.Healthy,
				DeletingSince: testenv.Now,
				Leave:         hooked,
			},
			{Name: "terminating", Parts: allParts, Membership: voting, Health: state.Healthy, DeletingSince: testenv.Now},
			{
				Name:       "leaving",
				Parts:      allParts,
				Membership: voting,
				Health:     state.Healthy,
				Leave:      state.LeaveProgress{Requested: true},
			},
			{Name: "unhealthy", Parts: allParts, Membership: voting, Health: state.Unhealthy},
			{Name: "unknown", Parts: allParts, Membership: state.Unknown},
			{Name: "forgotten", Parts: allParts, Membership: state.Unregistered, WasMember: true},
			{Name: "not seen", Parts: allParts, Membership: state.Unregistered, Bootstrap: written},
			{Name: "waiting", Parts: allParts, Membership: state.NotMember},
			{Name: "left", Parts: allParts, Membership: state.Left, Bootstrap: written},
			{Name: "left and forgotten", Parts: allParts, Membership: state.Unregistered, Bootstrap: written, HasLeft: true},
			{Name: "partial", Parts: state.Parts{Infrastructure: true}},
		},
		OrphanedMembers: []state.Machine{
			{Name: "orphan", Membership: voting, Health: state.Healthy},
			{Name: "dead-orphan", Membership: voting, Health: state.Unhealthy},
			{Name: "gone-orphan", Membership: state.Left},
		},
	}
	assert.Equal(t, quorum.Votes{Voting: 10, Healthy: 3}, s.QuorumWithout(""))
	assert.Equal(t, quorum.Votes{Voting: 9, Healthy: 2}, s.QuorumWithout("healthy"))
	assert.Equal(t, quorum.Votes{Voting: 9, Healthy: 3}, s.QuorumWithout("dead-orphan"))
	assert.Equal(t, s.QuorumWithout(""), s.QuorumWithout("waiting"), "a non-member has no vote")
}

func TestIsDispensable_IgnoresLearners(t *testing.T) {
	t.Parallel()
	written := state.BootstrapData{Written: true}
	s := state.State{
		Now: testenv.Now,
		Machines: []state.Machine{
			{Name: "works", Parts: allParts, Membership: state.Voting, Health: state.Healthy, Address: "10.0.0.1"},
			{Name: "died", Parts: allParts, Membership: state.Unregistered, Bootstrap: written, Address: "10.0.0.2"},
			{Name: "died-too", Parts: allParts, Membership: state.Unregistered, Bootstrap: written, Address: "10.0.0.3"},
		},
		Etcd: state.Etcd{Managed: true, List: k0snode.MemberList{AsOf: testenv.Now, Peers: []k0snode.Peer{
			{Name: "works", Address: "10.0.0.1", Alive: true},
			{Address: "10.0.0.2"},
			{Address: "10.0.0.3"},
		}}},
	}
	assert.True(t, s.IsDispensable(&s.Machines[1]))
	s.Etcd.List.Peers[2].Name = "died-too"
	assert.False(t, s.IsDispensable(&s.Machines[1]), "a started member may be a voter")
}
