// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

func silent(_ *testing.T, o *state.Objects) { o.Workload = nil }

func stop(o *state.Objects, lease int) { o.Workload.Leases[lease].Renewed = stopped }

// TestVerdicts: what k0s has written about the youngest of three controllers, and what that means.
func TestVerdicts(t *testing.T) {
	t.Parallel()
	member := func(o *state.Objects) *k0snode.EtcdMember { return &o.Workload.Members[2] }
	lease := func(o *state.Objects) *k0snode.Lease { return &o.Workload.Leases[2] }
	cases := map[string]struct {
		change     func(*state.Objects)
		membership state.Membership
		health     state.Health
		message    string
	}{
		"Healthy": {func(*state.Objects) {}, state.Voting, state.Healthy, ""},
		"LeaseGone": {
			func(o *state.Objects) { o.Workload.Leases = o.Workload.Leases[:2] }, state.Voting, state.Unhealthy,
			"k0s does not run: lease k0s-ctrl-m3 does not exist",
		},
		"LeaseReleased": {
			func(o *state.Objects) { lease(o).Holder = "" }, state.Voting, state.Unhealthy,
			"it has released its lease k0s-ctrl-m3",
		},
		"OtherHolder": {
			func(o *state.Objects) { lease(o).Holder = "other" }, state.Voting, state.Unhealthy,
			"lease k0s-ctrl-m3 is held by another start of k0s",
		},
		"NotRenewed": {
			func(o *state.Objects) { stop(o, 2) }, state.Voting, state.Unhealthy,
			"k0s has not renewed its lease k0s-ctrl-m3 since 2030-01-01T11:59:10Z",
		},
		"Left": {
			func(o *state.Objects) { member(o).Joined = k0snode.JoinedFalse }, state.Left, state.Unhealthy,
			"has left etcd",
		},
		"NotSaid": {
			func(o *state.Objects) { member(o).Joined = k0snode.JoinedUnknown }, state.NotSeen, state.HealthUnknown,
			"it may be joining",
		},
		"NotSeen": {forget, state.NotSeen, state.HealthUnknown, "it may be joining"},
		"NotStarted": {
			func(o *state.Objects) { waiting(nil, o) }, state.NotMember, state.HealthUnknown,
			"was not started yet",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := atRest(t, 3)
			tc.change(&o)
			m := machineOf(t, o, "m3")
			assert.Equal(t, tc.membership, m.Membership)
			assert.Equal(t, tc.health, m.Health)
			assert.Equal(t, tc.health, m.Shown)
			assert.Contains(t, m.HealthMessage, tc.message)
		})
	}
}

// TestOneLookIsNotEnough: a manager that was restarted decides on nothing, and tells what was told before.
func TestOneLookIsNotEnough(t *testing.T) {
	t.Parallel()
	o := atRest(t, 1)
	conditions.Set(o.Machines[0], contract.K0sControllerHealthyCondition, conditions.True("Healthy", ""))
	s, memory := look(o, 10*time.Second, state.Memory{})
	assert.Equal(t, state.HealthUnknown, s.Machines[0].Health)
	assert.Equal(t, state.Healthy, s.Machines[0].Shown)
	assert.Equal(t, 10*time.Second, s.LookAgain)
	s, _ = look(o, 0, memory)
	assert.Equal(t, state.Healthy, s.Machines[0].Health)
	assert.Equal(t, 20*time.Second, s.LookAgain)
}

// TestSilence: for a while people are told what was seen last; nothing is decided on it. When the machine of a voter has gone
// that did not leave, the others may have lost their quorum, and nothing is known at once.
func TestSilence(t *testing.T) {
	t.Parallel()
	o := atRest(t, 3)
	_, memory := look(o, 50*time.Second, state.Memory{})
	_, memory = look(o, 25*time.Second, memory)
	silent(t, &o)
	s, memory := look(o, 0, memory)
	assert.False(t, s.Current)
	assert.False(t, s.QuorumWithout("").HasQuorum())
	assert.Equal(t, o.Now.Add(-25*time.Second), s.Answered)
	for _, m := range s.Machines {
		assert.Equal(t, state.HealthUnknown, m.Health)
		assert.Equal(t, state.Healthy, m.Shown)
	}

	fewer := o
	fewer.Machines = o.Machines[1:]
	s, _ = look(fewer, 0, memory)
	assert.Equal(t, state.HealthUnknown, s.Machines[0].Shown, "m1 has gone with its vote")

	o.Now = o.Now.Add(6 * time.Minute)
	s, _ = look(o, 0, memory)
	assert.Equal(t, state.HealthUnknown, s.Machines[0].Shown)
	assert.Equal(t, "the workload cluster has not answered since 2030-01-01T11:59:35Z", s.Machines[0].HealthMessage)
}

// TestVersionWithoutAutopilot: k0s writes no ControlNode then, and Cluster API makes no worker until a version is known.
func TestVersionWithoutAutopilot(t *testing.T) {
	t.Parallel()
	o := atRest(t, 1)
	o.Workload.ControlNodes = nil
	assert.Equal(t, release, machineOf(t, o, "m1").Version.Release())
}

// TestStrays: members without a Machine are judged like those with one, but have longer to come back.
func TestStrays(t *testing.T) {
	t.Parallel()
	o := atRest(t, 3)
	stop(&o, 2)
	o.Machines, o.Configs, o.Infrastructure = o.Machines[:1], o.Configs[:1], o.Infrastructure[:1]
	s := build(o)
	require.Len(t, s.Strays, 2)
	assert.Equal(
		t,
		[]state.Health{state.Healthy, state.HealthUnknown},
		[]state.Health{s.Strays[0].Health, s.Strays[1].Health},
	)
	_, memory := look(o, 6*time.Minute, state.Memory{})
	later, _ := look(o, 0, memory)
	assert.Equal(t, state.Unhealthy, later.Strays[1].Health)
	assert.Equal(t, state.Remains{EtcdMember: "m3", ControlNode: "m3", Lease: "k0s-ctrl-m3"}, s.Strays[1].Leave.Remains)
}

// TestWithoutEtcd: leases that nobody is named for are good for nobody unless they are enough for all.
func TestWithoutEtcd(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change func(*state.Objects)
		want   state.Health
	}{
		"All":    {func(*state.Objects) {}, state.Healthy},
		"OneOff": {func(o *state.Objects) { stop(o, 0) }, state.HealthUnknown},
		"AllOff": {func(o *state.Objects) { stop(o, 0); stop(o, 1); stop(o, 2) }, state.Unhealthy},
		"Joiner": {func(o *state.Objects) {
			delete(last(o).Annotations, contract.WasMemberAnnotation)
			forget(o)
		}, state.HealthUnknown},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := atRest(t, 3)
			o.ManagesEtcd, o.Workload.Members = false, nil
			tc.change(&o)
			assert.Equal(t, tc.want, machineOf(t, o, "m1").Health)
		})
	}
}

// TestEtcdList: a machine is found by its name, and before it has started by its address, or because no other one has that.
func TestEtcdList(t *testing.T) {
	t.Parallel()
	list := k0snode.MemberList{Peers: []k0snode.Peer{{Name: "m1", Address: "10.0.0.1"}, {Address: "10.0.0.2"}}}
	cases := map[string]struct {
		machine, other state.Machine
		address        string
	}{
		"ByName":          {machine: state.Machine{Name: "m1", Address: "10.0.0.9"}, address: "10.0.0.1"},
		"ByAddress":       {machine: state.Machine{Name: "m2", Address: "10.0.0.2"}, address: "10.0.0.2"},
		"AddressNotKnown": {machine: state.Machine{Name: "m2"}, address: "10.0.0.2"},
		"AnotherAddress":  {machine: state.Machine{Name: "m3", Address: "192.0.2.3"}, address: "10.0.0.2"},
		"AddressOfAnother": {
			machine: state.Machine{Name: "m3", Address: "10.0.0.3"}, other: state.Machine{Name: "m2", Address: "10.0.0.2"},
		},
		"AnotherJoins": {
			machine: state.Machine{Name: "m3", Address: "10.0.0.3"},
			other:   state.Machine{Name: "m2", Data: state.Data{Written: true}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := state.State{Machines: []state.Machine{tc.machine, tc.other}, Etcd: state.Etcd{List: list}}
			address, listed := s.Listed(&tc.machine)
			assert.Equal(t, tc.address, address)
			assert.Equal(t, tc.address != "", listed)
		})
	}
}
