// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

func unreachable(_ *testing.T, o *state.Objects) { o.Workload = nil }

func stop(o *state.Objects, lease int) { o.Workload.Leases[lease].Renewed = stopped }

func TestBuild_MembershipAndHealth(t *testing.T) {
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
			"k0s is not running: lease k0s-ctrl-m3 does not exist",
		},
		"LeaseReleased": {
			func(o *state.Objects) { lease(o).Holder = "" }, state.Voting, state.Unhealthy,
			"released its lease k0s-ctrl-m3",
		},
		"OtherHolder": {
			func(o *state.Objects) { lease(o).Holder = "other" }, state.Voting, state.Unhealthy,
			"Lease k0s-ctrl-m3 is held by a different k0s process",
		},
		"NotRenewed": {
			func(o *state.Objects) { stop(o, 2) }, state.Voting, state.Unhealthy,
			"k0s has not renewed its lease k0s-ctrl-m3 since 2030-01-01T11:59:10Z",
		},
		"Left": {
			func(o *state.Objects) { member(o).Joined, lease(o).Holder = k0snode.JoinedFalse, "" }, state.Left,
			state.Unhealthy, "has left etcd",
		},
		"LeftButRenewing": {
			func(o *state.Objects) { member(o).Joined = k0snode.JoinedFalse }, state.Unknown, state.HealthUnknown,
			"does not report",
		},
		"JoinedUnknown": {
			func(o *state.Objects) { member(o).Joined = k0snode.JoinedUnknown }, state.Unregistered, state.HealthUnknown,
			"it may be joining",
		},
		"Unregistered": {unregister, state.Unregistered, state.HealthUnknown, "it may be joining"},
		"NotStarted": {
			func(o *state.Objects) { withoutBootstrapData(nil, o) }, state.NotMember, state.HealthUnknown,
			"has not started yet",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := healthyObjects(t, 3)
			tc.change(&o)
			m := machineOf(t, o, "m3")
			assert.Equal(t, tc.membership, m.Membership)
			assert.Equal(t, tc.health, m.Health)
			assert.Equal(t, tc.health, m.ReportedHealth)
			assert.Contains(t, m.HealthMessage, tc.message)
		})
	}
}

func TestBuild_KeepsReportedHealthAfterRestart(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 1)
	conditions.Set(o.Machines[0], contract.K0sControllerHealthyCondition, conditions.True("Healthy", ""))
	s, history := buildAt(o, 10*time.Second, state.History{})
	assert.Equal(t, state.HealthUnknown, s.Machines[0].Health)
	assert.Equal(t, state.Healthy, s.Machines[0].ReportedHealth)
	assert.Equal(t, 10*time.Second, s.RequeueAfter)
	s, _ = buildAt(o, 0, history)
	assert.Equal(t, state.Healthy, s.Machines[0].Health)
	assert.Equal(t, 20*time.Second, s.RequeueAfter)
}

// TestBuild_UnreachableCluster verifies that the reported health lasts for the grace period, unless a voter
// disappears.
func TestBuild_UnreachableCluster(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 3)
	_, history := buildAt(o, 50*time.Second, state.History{})
	_, history = buildAt(o, 25*time.Second, history)
	unreachable(t, &o)
	s, history := buildAt(o, 0, history)
	assert.False(t, s.Reachable)
	assert.False(t, s.QuorumWithout("").HasQuorum())
	assert.Equal(t, o.Now.Add(-25*time.Second), s.LastReachable)
	for _, m := range s.Machines {
		assert.Equal(t, state.HealthUnknown, m.Health)
		assert.Equal(t, state.Healthy, m.ReportedHealth)
	}

	withoutM1 := o
	withoutM1.Machines = o.Machines[1:]
	s, _ = buildAt(withoutM1, 0, history)
	assert.Equal(t, state.HealthUnknown, s.Machines[0].ReportedHealth, "voter m1 has disappeared")

	o.Now = o.Now.Add(6 * time.Minute)
	s, _ = buildAt(o, 0, history)
	assert.Equal(t, state.HealthUnknown, s.Machines[0].ReportedHealth)
	assert.Equal(t, "The workload cluster has been unreachable since 2030-01-01T11:59:35Z", s.Machines[0].HealthMessage)
}

// TestBuild_VersionWithoutAutopilot covers clusters without ControlNodes. Cluster API creates no workers until a
// version is reported.
func TestBuild_VersionWithoutAutopilot(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 1)
	o.Workload.ControlNodes = nil
	assert.Equal(t, release, machineOf(t, o, "m1").Version.Release())
}

func TestBuild_OrphanedMembersGetGracePeriod(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 3)
	stop(&o, 2)
	o.Machines, o.Configs, o.Infrastructure = o.Machines[:1], o.Configs[:1], o.Infrastructure[:1]
	s := build(o)
	require.Len(t, s.OrphanedMembers, 2)
	assert.Equal(
		t,
		[]state.Health{state.Healthy, state.HealthUnknown},
		[]state.Health{s.OrphanedMembers[0].Health, s.OrphanedMembers[1].Health},
	)
	_, history := buildAt(o, 6*time.Minute, state.History{})
	later, _ := buildAt(o, 0, history)
	assert.Equal(t, state.Unhealthy, later.OrphanedMembers[1].Health)
	assert.Equal(
		t,
		state.K0sObjectNames{EtcdMember: "m3", ControlNode: "m3", Lease: "k0s-ctrl-m3"},
		s.OrphanedMembers[1].Leave.Objects,
	)
}

func TestBuild_AggregatesHealthWithExternalStorage(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change func(*state.Objects)
		want   state.Health
	}{
		"All":        {func(*state.Objects) {}, state.Healthy},
		"OneStopped": {func(o *state.Objects) { stop(o, 0) }, state.HealthUnknown},
		"AllStopped": {func(o *state.Objects) { stop(o, 0); stop(o, 1); stop(o, 2) }, state.Unhealthy},
		"Joiner": {func(o *state.Objects) {
			records.EditMachine(last(o), func(c *records.Controller) { c.Membership = "" })
			unregister(o)
		}, state.HealthUnknown},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := healthyObjects(t, 3)
			o.ManagesEtcd, o.Workload.Members = false, nil
			tc.change(&o)
			assert.Equal(t, tc.want, machineOf(t, o, "m1").Health)
		})
	}
}

func TestFindPeer(t *testing.T) {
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
			other:   state.Machine{Name: "m2", Bootstrap: state.BootstrapData{Written: true}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := state.State{Machines: []state.Machine{tc.machine, tc.other}, Etcd: state.Etcd{List: list}}
			address, listed := s.FindPeer(&tc.machine)
			assert.Equal(t, tc.address, address)
			assert.Equal(t, tc.address != "", listed)
		})
	}
}
