// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

func TestMayBeInitialized(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason string
		state  state.State
		want   bool
	}{
		"Nothing":     {reason: "there is nothing yet"},
		"Initialized": {reason: "the status reports initialization", state: state.State{Initialized: true}, want: true},
		"First": {
			reason: "the first controller may still be starting",
			state: state.State{Machines: []state.Machine{
				{Name: "a", Parts: allParts, Role: state.First, Membership: state.Unregistered},
			}},
		},
		"FirstIsAMember": {
			reason: "the first controller has initialized the cluster",
			state: state.State{Machines: []state.Machine{
				{Name: "a", Parts: allParts, Role: state.First, Membership: state.Voting},
			}},
			want: true,
		},
		"FirstWasAMember": {
			reason: "the connection and the status may both be lost",
			state: state.State{Machines: []state.Machine{
				{Name: "a", Parts: allParts, Role: state.First, Membership: state.Unknown, WasMember: true},
			}},
			want: true,
		},
		"Joining": {
			reason: "Machines join only an initialized cluster",
			state: state.State{Machines: []state.Machine{
				{Name: "a", Parts: allParts, Role: state.Joining},
			}},
			want: true,
		},
		"Two": {
			reason: "a second Machine is created only after initialization",
			state: state.State{
				Machines: []state.Machine{{Name: "a", Parts: allParts}, {Name: "b", Parts: allParts}},
			},
			want: true,
		},
		"ClusterUIDRecorded": {
			reason: "status and Machines may be lost",
			state:  state.State{HasClusterUID: true},
			want:   true,
		},
		"UnknownClusterResponds": {
			reason: "the response may come from a different cluster",
			state:  state.State{Reachable: true},
		},
		"PartiallyCreated": {
			reason: "a partially created machine never ran",
			state: state.State{Machines: []state.Machine{
				{Name: "a", Parts: allParts, Role: state.First},
				{Name: "b", Parts: state.Parts{Config: true}, Role: state.Joining},
			}},
		},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, test.want, test.state.MayBeInitialized(), test.reason)
		})
	}
}

func TestJoinTimeLeft(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	s := state.State{Now: now, JoinTimeout: 15 * time.Minute}
	m := &state.Machine{}
	assert.Equal(t, 15*time.Minute, s.JoinTimeLeft(m), "the timeout starts after provisioning")
	m.Bootstrap.ConsumedAt = now.Add(-10 * time.Minute)
	assert.Equal(t, 5*time.Minute, s.JoinTimeLeft(m))
	m.Bootstrap.ConsumedAt = now.Add(-20 * time.Minute)
	assert.Equal(t, -5*time.Minute, s.JoinTimeLeft(m))
	s.ReachableSince = now.Add(-time.Minute)
	assert.Equal(t, time.Minute, s.JoinTimeLeft(m), "an outage extends the timeout")
}
