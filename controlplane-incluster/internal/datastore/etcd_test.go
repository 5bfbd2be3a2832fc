// SPDX-License-Identifier: Apache-2.0

package datastore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const healthy = controlplanev1.EtcdClusterHealthyCondition

// matching returns the writes that contain a text.
func matching(writes []string, text string) []string {
	return slices.DeleteFunc(writes, func(write string) bool { return !strings.Contains(write, text) })
}

// assertVoters asserts that etcd is healthy, and that only the given members have a StatefulSet or an entry in etcd.
func assertVoters(t *testing.T, s *states.Snapshot, ordinals ...int) {
	t.Helper()
	assert.Empty(t, s.Decide().Expect(states.True(healthy)).Condition(healthy).Message)
	assert.Len(t, s.MembersWhere(s.NeedsStatefulSet), len(ordinals))
	for _, ordinal := range ordinals {
		assert.True(t, s.Member(ordinal).Ready(), "member %d", ordinal)
	}
}

func TestEtcd_Membership(t *testing.T) {
	t.Parallel()
	deleted := new(metav1.NewTime(testenv.Now))
	for name, tc := range map[string]struct {
		members int
		change  func(*states.Snapshot)
		steps   []string
		voters  []int
	}{
		"ReplacesMemberWithDeletedClaim": {
			members: 3,
			change:  func(s *states.Snapshot) { s.Member(1).Volume.Claim.DeletionTimestamp = deleted },
			steps:   []string{"Add member 3", "Promote member 3", "Remove member 1"},
			voters:  []int{0, 2, 3},
		},
		"SkipsOrdinalOfTerminatingVolume": {
			members: 1,
			change: func(s *states.Snapshot) {
				s.AddVolume(1).DeletionTimestamp = deleted
				s.SetSpec(members(3))
			},
			steps:  []string{"Add member 2", "Add member 3", "Promote member 2", "Promote member 3"},
			voters: []int{0, 2, 3},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, members(tc.members))
			tc.change(s)
			assert.Equal(t, tc.steps, matching(s.Settle(), "member"))
			assertVoters(t, s, tc.voters...)
		})
	}
}

func TestEtcd_RollsOneMemberAtATime(t *testing.T) {
	t.Parallel()
	const image = "example.org/etcd:v3.6.14"
	s := states.Available(t, members(3))
	s.ControlPlane.Spec.Storage.Etcd.Image = image
	var steps []string
	for _, want := range []int{0, 1, 2, 2, 2, 3, 3} {
		steps = append(steps, matching(s.Advance().Writes, "member")...)
		s.RunEtcd()
		assert.Len(t, s.MembersWhere(func(m *state.Member) bool { return m.Pod.Spec.Containers[0].Image == image }), want)
		assert.Nil(t, s.Etcd.Canary)
	}
	assert.Equal(t, []string{"TransferLeadership member 0"}, steps)
}

// A rollout or an eviction must not count the time for which a member was ready as downtime.
func TestEtcd_TerminatingMemberIsDownSinceDeletion(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	s.Settle()
	s.Wait(time.Hour)
	pod := s.Member(2).Pod
	pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = new(metav1.NewTime(s.Now.Add(3*time.Second))), new(int64(3))

	cluster := s.EtcdCluster(s.Etcd.Members)
	cluster.Replicas, cluster.Members[2].KnownGood = 3, true
	assert.WithinDuration(t, s.Now, cluster.Members[2].DownSince, 0)
	assert.Equal(t, etcd.Wait, cluster.Next().Kind)

	cluster.Now = cluster.Now.Add(5 * time.Minute)
	assert.Equal(t, etcd.Remove, cluster.Next().Kind, "a member whose pod never terminates must be replaced")
}

func TestEtcd_ErasedVolume(t *testing.T) {
	t.Parallel()
	erased := func(count int) *states.Snapshot {
		s := states.Available(t, members(count))
		s.Member(count - 1).Pod.Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
			Name: desired.ContainerEtcd,
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
				ExitCode: 1, Message: "open /var/lib/etcd/data/member/checked/ca.crt: no such file or directory",
			}},
		}}}
		return s
	}
	assert.Contains(t, erased(3).Advance().Writes, "Remove member 2")

	single := erased(1)
	single.Probe.Etcd.Members = nil
	single.Decide().Expect(states.False(healthy, "its data was erased"))

	restarted := erased(3)
	restarted.Member(2).Pod.Status.ContainerStatuses[0].State.Running = &corev1.ContainerStateRunning{}
	assert.Empty(t, matching(restarted.Advance().Writes, "member"))
}

func TestEtcd_RetainsOrphanedMember(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	orphan := s.Member(2)
	orphan.Entry = nil
	assert.Empty(t, matching(s.Settle(), "delete"))
	assert.Len(t, s.Probe.Etcd.Members, 3, "the orphaned member must be replaced")
	s.Decide().Expect(states.True(healthy, "is not in the etcd member list"))

	orphan.StatefulSet, orphan.Volume.Claim.DeletionTimestamp = nil, new(metav1.NewTime(s.Now))
	s.Advance()
	assert.Empty(t, orphan.Volume.Claim.Finalizers)
	assertVoters(t, s, 0, 1, 3)
}

func TestEtcd_CanceledRecoveryRestartsMembers(t *testing.T) {
	t.Parallel()
	s := states.Available(t, members(3))
	startsNormally := func(m *state.Member) bool {
		spec := m.StatefulSet.Spec
		return *spec.Replicas == 1 && !desired.ForcesNewCluster(&corev1.Pod{Spec: spec.Template.Spec})
	}
	s.LoseQuorum()
	s.ControlPlane.Annotations[controlplanev1.RecoverFromAnnotation] = s.Names().EtcdMember(2)
	s.Settle()
	assert.Empty(t, s.MembersWhere(startsNormally))
	s.Member(2).Pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{
		Name:  desired.ContainerCheckData,
		State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: etcd.ExitCodeNoData}},
	}}
	s.Advance().Expect(states.False(healthy, "or remove it to restart the stopped members"))

	delete(s.ControlPlane.Annotations, controlplanev1.RecoverFromAnnotation)
	for range 8 {
		s.Advance()
	}
	assert.Len(t, s.MembersWhere(startsNormally), 3)
}

func TestEtcd_RelayIsKeptAfterScaleDown(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	healthArgs := func(replicas int32) []string {
		s.ControlPlane.Spec.Replicas = &replicas
		return s.Advance().Deployment.Spec.Template.Spec.Containers[1].Args
	}
	assert.Contains(t, healthArgs(1), "--etcd=")
	relayed := healthArgs(3)
	assert.NotContains(t, relayed, "--etcd=")
	assert.Equal(t, relayed, healthArgs(0))
	assert.Equal(t, relayed, healthArgs(1))
}

func TestEtcd_HibernationKeepsNumberOfMembers(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	scale := func(counts ...int32) (steps []string) {
		for _, replicas := range counts {
			// Replacing the object with its manifest also removes the annotations.
			s.ControlPlane.Spec.Replicas, s.ControlPlane.Annotations = &replicas, nil
			steps = append(steps, matching(s.Settle(), "member")...)
			s.Wait(3 * time.Minute)
		}
		return steps
	}
	assert.Empty(t, scale(0, 3))
	s.Decide().Expect(states.True(healthy, "one member"))
	scale(2)
	assertVoters(t, s, 0, 1, 2)
	assert.Empty(t, scale(0, 1, 0, 1))
	assertVoters(t, s, 0, 1, 2)
	scale(2, 1)
	assertVoters(t, s, 0)
}

func TestEtcd_ReinitializeIgnoresProbeFromBeforeFailure(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	s.LoseQuorum()
	s.ControlPlane.Annotations[controlplanev1.ReinitializeAnnotation] = states.Storage
	assert.NotContains(t, s.Settle(), "Initialize")
	assert.Contains(t, s.ControlPlane.Annotations, controlplanev1.ReinitializeAnnotation)
	assert.NotContains(t, s.IdentitySecret.Data, desired.KeyStorage)
}
