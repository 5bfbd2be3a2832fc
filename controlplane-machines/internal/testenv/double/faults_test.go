// SPDX-License-Identifier: Apache-2.0

package double_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/workload"
)

func TestDouble_FailureAndRecoveryAreObservable(t *testing.T) {
	tests := map[string]struct {
		die, live func(f *fixture)
	}{
		"Killed": {func(f *fixture) { f.Kill("m3") }, func(f *fixture) { f.Restart("m3") }},
		"Frozen": {func(f *fixture) { f.Freeze("m3") }, func(f *fixture) { f.Thaw("m3") }},
		"Stopped": {
			func(f *fixture) { require.NoError(f.t, f.Stop(f.t.Context(), "m3")) },
			func(f *fixture) { f.Restart("m3") },
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.startMembers(nil, "m1", "m2", "m3")
			test.die(f)
			report := f.observe(6, "m1", "m2", "m3")
			assert.Equal(t, state.Unhealthy, report.Machine("m3").Health, report.Machine("m3").HealthMessage)
			assert.Equal(t, state.Voting, report.Machine("m3").Membership)
			assert.True(t, report.Machine("m1").IsHealthy())
			assert.True(t, f.Reachable())

			test.live(f)
			report = f.observe(4, "m1", "m2", "m3")
			assert.True(t, report.Machine("m3").IsHealthy(), report.Machine("m3").HealthMessage)
			assert.Empty(t, f.Violations())
		})
	}
}

func TestDouble_UnreachableWithoutQuorum(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	f.Kill("m2")
	f.Kill("m3")
	f.steps(1)
	assert.False(t, f.Reachable())
	renewed := f.objects().Leases[0].Renewed
	f.steps(2)
	assert.Equal(t, renewed, f.objects().Leases[0].Renewed)
	f.Restart("m2")
	f.steps(2)
	assert.True(t, f.Reachable())
	assert.True(t, f.objects().Leases[0].Renewed.After(renewed))
	assert.Empty(t, f.Violations(), "injected faults are not violations")
}

func TestDouble_FailedJoinLeavesLearner(t *testing.T) {
	for name, test := range map[string]struct {
		limit string
		free  bool
	}{
		"OneLearner":  {`{}`, false},
		"FiveAllowed": {`{"spec":{"storage":{"etcd":{"extraArgs":{"max-learners":"5"}}}}}`, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			limit := k0s(test.limit)
			f.startMembers([]option{limit}, "m1", "m2")
			f.NextJoinerDies()
			f.createController("m3", limit, joins)
			f.steps(3)
			assert.Equal(t, []string{"m1", "m2"}, f.Voters())
			assert.Equal(t, 1, f.Learners())
			assert.Nil(t, f.etcdMember("m3"))
			f.Restart("m3")
			f.steps(2)
			assert.Nil(t, f.etcdMember("m3"), "a failed join is never resumed")

			f.createController("m4", limit, joins)
			f.steps(3)
			assert.Equal(t, test.free, f.etcdMember("m4") != nil)
			f.RemoveMember("m3")
			f.steps(2)
			assert.Equal(t, []string{"m1", "m2", "m4"}, f.Voters())
		})
	}
}

func TestDouble_JoinsAfterEarlyRestart(t *testing.T) {
	f := newFixture(t)
	f.Pause(double.Joining)
	f.createController("m1")
	f.steps(1)
	f.Kill("m1")
	f.Resume(double.Joining)
	f.steps(2)
	assert.Nil(t, f.etcdMember("m1"))
	f.Thaw("m1")
	f.steps(1)
	assert.Nil(t, f.etcdMember("m1"), "there was nothing to thaw")
	f.Restart("m1")
	f.steps(1)
	assert.NotNil(t, f.etcdMember("m1"))
}

func TestDouble_ReportsManuallyRemovedMember(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	f.RemoveMember("m3")
	f.steps(1)
	assert.Equal(t, k0snode.JoinedFalse, f.etcdMember("m3").Joined)
	f.Restart("m3")
	f.steps(2)
	assert.Equal(t, []string{"m1", "m2"}, f.Voters(), "a removed member cannot rejoin")
}

func TestDouble_ReportsViolations(t *testing.T) {
	t.Run("SecondFirst", func(t *testing.T) {
		f := newFixture(t)
		f.startMembers(nil, "m1")
		f.createController("m2")
		f.steps(2)
		require.Len(t, f.Violations(), 1)
		assert.Contains(t, f.Violations()[0], "second cluster")
		assert.Equal(t, []string{"m1"}, f.Voters())
	})
	t.Run("QuorumLost", func(t *testing.T) {
		f := newFixture(t)
		f.startMembers(nil, "m1", "m2")
		f.unhook("m2", contract.LeaveHookAnnotation)
		require.NoError(t, env.Client.Delete(t.Context(), f.machine("m2")))
		f.steps(2)
		require.Len(t, f.Violations(), 1)
		assert.Contains(t, f.Violations()[0], "machine m2 was terminated, and etcd has lost its quorum")
	})
	t.Run("ClusterDeleted", func(t *testing.T) {
		f := newFixture(t)
		f.startMembers(nil, "m1", "m2")
		require.NoError(t, env.Client.Delete(t.Context(), f.cluster))
		f.unhook("m2", contract.LeaveHookAnnotation)
		require.NoError(t, env.Client.Delete(t.Context(), f.machine("m2")))
		f.steps(2)
		assert.Empty(t, f.Violations())
	})
}

func TestClusters_FollowReachability(t *testing.T) {
	f := newFixture(t)
	key := client.ObjectKeyFromObject(f.cluster)
	clusters := double.NewClusters(f.Double)
	watcher := clustercache.NewWatcher(clustercache.WatcherOptions{Name: "nodes", Kind: &corev1.Node{}})
	assertNotConnected := func() {
		t.Helper()
		var wait *conditions.WaitError
		_, err := clusters.Client(t.Context(), key)
		require.ErrorAs(t, err, &wait)
		assert.Equal(t, workload.NotConnected, wait.Reason)
		require.ErrorAs(t, clusters.Watch(t.Context(), key, watcher), &wait)
	}
	assertNotConnected()
	f.startMembers(nil, "m1")
	connected, err := clusters.Live(t.Context(), key)
	require.NoError(t, err)
	assert.NotNil(t, connected)
	require.NoError(t, clusters.Watch(t.Context(), key, watcher))
	assert.Equal(t, []string{"nodes"}, clusters.Watches(key))

	f.Disconnect()
	assertNotConnected()
	f.steps(1)
	f.Connect()
	_, err = clusters.Client(t.Context(), key)
	require.NoError(t, err)
	assert.Nil(t, clusters.Get(client.ObjectKey{Name: "other"}))
	_, err = clusters.Client(t.Context(), client.ObjectKey{Name: "other"})
	require.Error(t, err)
}

func TestServer_Empty(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1")
	require.NotEmpty(t, f.leases())
	server.Empty(t)
	assert.Empty(t, f.objects().Members)
	assert.Empty(t, f.objects().ControlNodes)
	assert.Empty(t, f.leases())
}
