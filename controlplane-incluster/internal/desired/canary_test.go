// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// A canary that runs on a node without access to the volume would not show that the real pod can be scheduled.
func TestCanary_UsesVolumeNodeAffinity(t *testing.T) {
	t.Parallel()
	term := func(key string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: "Exists"}}}
	}
	selector := func(terms ...corev1.NodeSelectorTerm) *corev1.NodeSelector {
		return &corev1.NodeSelector{NodeSelectorTerms: terms}
	}
	requested := func(etcd desired.Etcd) *corev1.NodeSelector {
		etcd.Names = tiger
		set, _, err := etcd.StatefulSet(desired.Provider{}, desired.EtcdMember{})
		require.NoError(t, err)
		volume := &corev1.PersistentVolume{}
		volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: selector(term("zone-a"), term("zone-b"))}
		canary := etcd.Canary(set, volume).Spec.Template.Spec
		return canary.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	assert.Equal(t, selector(term("zone-a"), term("zone-b")), requested(desired.Etcd{}))

	withAffinity := desired.Etcd{}
	withAffinity.Pods.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: selector(term("fast")),
	}}
	both := func(key string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: append(term("fast").MatchExpressions, term(key).MatchExpressions...)}
	}
	assert.Equal(t, selector(both("zone-a"), both("zone-b")), requested(withAffinity))
	assert.Equal(
		t,
		selector(term("fast")),
		withAffinity.Pods.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
	)
}
