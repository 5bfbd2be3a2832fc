// SPDX-License-Identifier: Apache-2.0

package datastore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
)

func members(count int) string { return fmt.Sprintf("storage: {etcd: {replicas: %d}}", count) }

// budgeted returns the members whose pods the budget selects and are ready, and how many of them it allows evicting.
func budgeted(t *testing.T, s *states.Snapshot) (ready []*state.Member, allowed int) {
	t.Helper()
	spec := s.Etcd.DisruptionBudget.Spec
	require.Nil(t, spec.MaxUnavailable)
	selector, err := metav1.LabelSelectorAsSelector(spec.Selector)
	require.NoError(t, err)
	ready = s.MembersWhere(func(m *state.Member) bool {
		return m.Ready() &&
			selector.Matches(labels.Merge(m.Pod.Labels, labels.Set{appsv1.StatefulSetPodNameLabel: m.Pod.Name}))
	})
	return ready, max(0, len(ready)-int(spec.MinAvailable.IntVal))
}

func TestDisruptionBudget_AllowedEvictions(t *testing.T) {
	t.Parallel()
	unlisted := func(s *states.Snapshot) {
		for _, m := range s.Etcd.Members {
			m.Entry = nil
		}
	}
	for name, tc := range map[string]struct {
		members, want int
		change        func(*states.Snapshot)
	}{
		"ThreeMembers":            {3, 1, func(*states.Snapshot) {}},
		"FiveMembers":             {5, 2, func(*states.Snapshot) {}},
		"MemberWithoutPod":        {3, 0, func(s *states.Snapshot) { s.Member(1).Pod = nil }},
		"RemovedMemberStillReady": {3, 0, func(s *states.Snapshot) { s.Member(1).Entry = nil }},
		"LearnerCannotStart":      {3, 1, func(s *states.Snapshot) { s.SetSpec(members(5)); s.Advance() }},
		"RemovalPlanned":          {3, 0, func(s *states.Snapshot) { s.SetSpec(members(1)) }},
		"RemovalRecorded": {3, 0, func(s *states.Snapshot) {
			stored.Membership.Set(s.Member(1).StatefulSet, stored.MembershipRecord{Leaving: true})
		}},
		"NoMemberList":              {3, 1, unlisted},
		"NoMemberListAndNoBudget":   {3, 1, func(s *states.Snapshot) { unlisted(s); s.Etcd.DisruptionBudget = nil }},
		"NoMemberListAndLostVoters": {5, 0, func(s *states.Snapshot) { unlisted(s); s.Etcd.Members = s.Etcd.Members[:3] }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, members(tc.members))
			tc.change(s)
			s.Advance()
			_, allowed := budgeted(t, s)
			assert.Equal(t, tc.want, allowed)
		})
	}
}

func TestDisruptionBudget_KeepsQuorumDuringMembershipChanges(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ from, to int }{
		"ScaleUp": {1, 5}, "ScaleDown": {5, 1}, "ReplaceOneOfThree": {3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, members(tc.from))
			s.SetSpec(members(tc.to))
			if tc.from == tc.to {
				s.Member(0).Volume.Claim.DeletionTimestamp = new(metav1.NewTime(s.Now))
			}
			isVoter := func(m *state.Member) bool { return m.Entry != nil && !m.Entry.Learner }
			assertSafe := func(voters []*state.Member) {
				if len(voters) == 1 {
					return
				}
				require.NotNil(t, s.Etcd.DisruptionBudget)
				ready, allowed := budgeted(t, s)
				healthy := slices.DeleteFunc(slices.Clone(voters), func(m *state.Member) bool { return !m.Ready() })
				if len(healthy) < len(voters) {
					require.Equal(t, policyv1.IfHealthyBudget, *s.Etcd.DisruptionBudget.Spec.UnhealthyPodEvictionPolicy,
						"a voter must be protected before its pod is ready")
				}
				require.Subset(t, ready, healthy, "the budget must select every voter")
				require.LessOrEqual(t, allowed, max(0, len(healthy)-len(voters)/2-1))
			}
			for range 20 {
				before := s.MembersWhere(isVoter)
				result := s.Advance()
				assertBlocksOnlyVoterChanges(t, result.Plan)
				writes := strings.Join(result.Writes, ", ")
				assert.NotRegexp(t, "member .*PodDisruptionBudget", writes, "the budget must be written first")
				assertSafe(before) // The membership change may have failed.
				assertSafe(s.MembersWhere(isVoter))
				s.RunEtcd()
				assertSafe(s.MembersWhere(isVoter))
			}
			assert.Len(t, s.MembersWhere(isVoter), tc.to)
			assert.Equal(t, tc.to > 1, s.Etcd.DisruptionBudget != nil)
		})
	}
}

// assertBlocksOnlyVoterChanges checks which etcd steps are skipped if the budget cannot be written.
func assertBlocksOnlyVoterChanges(t *testing.T, p *plan.Plan) {
	t.Helper()
	for _, step := range p.Steps {
		for _, action := range step.Actions {
			write, _ := action.(plan.Apply)
			if budget, ok := write.Object.(*policyv1.PodDisruptionBudget); ok && budget.Spec.MinAvailable != nil {
				assert.Equal(t, p.EtcdStep.Kind == etcd.Promote || p.EtcdStep.Kind == etcd.Remove, !step.Independent)
			}
		}
	}
}
