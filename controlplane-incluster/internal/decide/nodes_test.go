// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
)

func setClaim(s *states.Snapshot, mode corev1.PersistentVolumeAccessMode) {
	s.SetSpec("mounts: [{path: /audit, persistentVolumeClaim: {claimName: audit}}]")
	s.Settings.Claims = map[string]*corev1.PersistentVolumeClaim{
		"audit": {Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{mode}}},
	}
}

func TestK0s_ClaimAccessModes(t *testing.T) {
	t.Parallel()
	s := states.Available(t, states.Kine)
	setClaim(s, corev1.ReadWriteOncePod)
	assert.Empty(t, s.Decide().Expect(states.False(configuration, "audit, which is ReadWriteOncePod")).Writes)

	before := s.K0s.Pods[0].Labels
	setClaim(s, corev1.ReadWriteOnce)
	s.Settle()
	term := podSpec(s).Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0]
	assert.Equal(t, corev1.LabelHostname, term.TopologyKey)
	assert.Subset(t, s.K0s.Pods[0].Labels, term.LabelSelector.MatchLabels)
	assert.NotSubset(t, before, term.LabelSelector.MatchLabels, "a pod without the claim may be in another zone")

	s.SetSpec("replicas: 3")
	assert.Empty(t, s.Decide().Expect(states.False(configuration, "spec.replicas is 3"), states.True(available)).Writes)

	setClaim(s, corev1.ReadWriteMany)
	s.Settle()
	assert.Nil(t, podSpec(s).Affinity)
	assert.Len(t, s.K0s.Pods, 3)
}

func TestK0s_AutoscalerAnnotations(t *testing.T) {
	t.Parallel()
	const volumes, karpenter = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes", "karpenter.sh/do-not-disrupt"
	s := states.Available(t, "podMetadata: {annotations: {"+karpenter+": 'true'}}")
	assert.Contains(t, s.K0s.Pods[0].Annotations, karpenter)
	assert.Contains(t, s.Member(0).Pod.Annotations, karpenter)
	assert.NotContains(t, s.K0s.Pods[0].Annotations, volumes)
	s.SetSpec("replicas: 3")
	s.Settle()
	assert.Equal(t, "data,run,tmp", s.K0s.Pods[0].Annotations[volumes])
	assert.False(
		t,
		slices.ContainsFunc(s.Member(0).Pod.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }),
	)
	replicated := revision(s).Name
	s.SetSpec("replicas: 1")
	s.Settle()
	assert.Equal(t, replicated, revision(s).Name)
}
