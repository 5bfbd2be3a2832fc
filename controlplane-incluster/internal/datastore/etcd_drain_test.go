// SPDX-License-Identifier: Apache-2.0

package datastore_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
)

const newResources = "storage: {etcd: {resources: {requests: {cpu: 1}}}}"

// evictWithLocalVolume replaces the pod of a member with one that cannot be scheduled.
func evictWithLocalVolume(s *states.Snapshot, ordinal int) {
	m := s.Member(ordinal)
	m.Pod.CreationTimestamp, m.Pod.Status = metav1.NewTime(s.Now), corev1.PodStatus{Phase: corev1.PodPending}
	m.StatefulSet.Status.ReadyReplicas, m.Entry.Leader = 0, false
}

func TestDrain_DoesNotOverlapWithRestartOrRemoval(t *testing.T) {
	t.Parallel()
	for write, spec := range map[string]string{"update StatefulSet": newResources, "Remove member": members(1)} {
		t.Run(write, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, members(3))
			s.SetSpec(spec)
			assert.Empty(t, matching(s.Advance().Writes, write), "the budget must be tightened first")
			_, allowed := budgeted(t, s)
			assert.Zero(t, allowed)

			// The cached pods do not show the eviction yet.
			status := &s.Etcd.DisruptionBudget.Status
			status.ObservedGeneration, status.CurrentHealthy = 1, 3
			status.DisruptedPods = map[string]metav1.Time{s.Names().EtcdMember(1): {}}
			assert.Empty(t, matching(s.Decide().Expect(states.True(healthy, "waiting for evicted")).Writes, write))
			status.DisruptedPods, status.CurrentHealthy = nil, 2
			assert.Empty(t, matching(s.Decide().Writes, write))
			status.CurrentHealthy = 3
			assert.Len(t, matching(s.Decide().Writes, write), 1)
		})
	}
}

func TestDrain_WaitsForSlowStatefulSetController(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	s.SetSpec(newResources)
	s.Advance()
	require.Len(t, matching(s.Advance().Writes, "update StatefulSet"), 1)
	set := s.Member(2).StatefulSet
	set.Generation, set.Status.ObservedGeneration = 2, 1
	assert.Empty(t, matching(s.Advance().Writes, "update StatefulSet "+s.Names().EtcdStatefulSet(1)))
	_, allowed := budgeted(t, s)
	assert.Zero(t, allowed)
	s.Settle()
	_, allowed = budgeted(t, s)
	assert.Equal(t, 1, allowed)
}

func TestDrain_EvictedLearnerIsNotPromoted(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(1))
	s.SetSpec(members(3))
	for i := 0; s.Etcd.DisruptionBudget == nil; i++ {
		require.Less(t, i, 20)
		s.RunEtcd()
		require.Empty(t, matching(s.Advance().Writes, "Promote"))
	}
	evictWithLocalVolume(s, 1)
	assert.Empty(t, matching(s.Advance().Writes, "Promote"))
	assert.Nil(t, s.Etcd.DisruptionBudget, "the only voter must not block a drain")
	s.Settle()
	assertVoters(t, s, 0, 1, 2)
}

func TestDrain_CompletesWithLocalVolumes(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	for ordinal := range 3 {
		_, allowed := budgeted(t, s)
		require.Equal(t, 1, allowed)
		evictWithLocalVolume(s, ordinal)
		for _, delay := range []time.Duration{time.Minute, 4 * time.Minute} {
			result := s.Advance().Expect(states.True(healthy, "Degraded: 2 of 3"))
			require.Equal(t, delay, result.RequeueAfter, "no watch triggers the replacement")
			s.Wait(delay)
		}
		require.Contains(t, s.Advance().Writes, fmt.Sprint("Remove member ", ordinal))
		s.Settle()
	}
	assert.Equal(t, 3, s.Quorum().Healthy)
}

func TestDrain_IsNotBlockedByStoppedEtcd(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	evictWithLocalVolume(s, 1)
	s.Advance()
	s.LoseQuorum()
	s.Advance()
	assert.Equal(t, policyv1.AlwaysAllow, *s.Etcd.DisruptionBudget.Spec.UnhealthyPodEvictionPolicy)
	s.SetSpec("replicas: 0")
	s.Settle()
	assert.Nil(t, s.Etcd.DisruptionBudget)
	s.SetSpec("replicas: 1")
	s.Advance()
	assert.Equal(t, 2, s.Etcd.DisruptionBudget.Spec.MinAvailable.IntValue())
}

// Gatekeeper's K8sPodDisruptionBudget would compare minAvailable with the single replica.
func TestDisruptionBudget_DoesNotMatchStatefulSetSelector(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	assert.NotSubset(
		t,
		s.Member(0).StatefulSet.Spec.Selector.MatchLabels,
		s.Etcd.DisruptionBudget.Spec.Selector.MatchLabels,
	)
}

func TestHealth_ReportsMajorityInOneFailureDomain(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[string]string{
		"a1": "Healthy: ", "a1 b1 c1": "Healthy: ", "a1 a2 b1 b1 c1": "Healthy: ", "x y z": "Healthy: ",
		"a1 b1 a1":       `MajorityOnOneNode: Node "a1" runs 2 of 3 etcd members (tiger-etcd-0, tiger-etcd-2-0)`,
		"a1 a2 x":        `MajorityInOneZone: Zone "a" runs 2 of 3`,
		"a1 a1 a2 b1 c1": `MajorityInOneZone: Zone "a" runs 3 of 5`,
	} {
		t.Run(nodes, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, members(len(strings.Fields(nodes))))
			s.Etcd.Zones = map[string]string{"a1": "a", "a2": "a", "b1": "b", "c1": "c"}
			for i, node := range strings.Fields(nodes) {
				s.Member(i).Pod.Spec.NodeName = node
			}
			s.Decide().Expect(states.True(healthy, want), states.True(controlplanev1.AvailableCondition))
		})
	}
}

func TestDrain_EvictedMemberDoesNotBecomeLeader(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(5))
	s.Member(0).Volume.Claim.DeletionTimestamp = new(metav1.NewTime(s.Now))
	evictWithLocalVolume(s, 4)
	change := states.Actions[plan.MemberChange](s.Decide())[0]
	assert.Equal(t, etcd.TransferLeadership, change.Kind)
	assert.Equal(t, s.Member(3).Entry.ID, change.Successor)
}

func TestHealth_ReportsUnknownZones(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	for i, node := range []string{"a", "b", "c"} {
		s.Member(i).Pod.Spec.NodeName = node
	}
	s.Etcd.UnreadableNode = "b"
	s.Decide().Expect(states.True(healthy, `not checked, because Node "b"`))
}
