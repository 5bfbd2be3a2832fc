// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// TestCanaryRunsWhereTheVolumeIs: a node on which etcd could start, but without its data, proves nothing.
func TestCanaryRunsWhereTheVolumeIs(t *testing.T) {
	t.Parallel()
	term := func(key string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: "Exists"}}}
	}
	where := func(terms ...corev1.NodeSelectorTerm) *corev1.NodeSelector {
		return &corev1.NodeSelector{NodeSelectorTerms: terms}
	}
	asked := func(etcd desired.Etcd) *corev1.NodeSelector {
		etcd.Names = tiger
		set, _, err := etcd.StatefulSet(desired.Provider{}, desired.EtcdMember{})
		require.NoError(t, err)
		volume := &corev1.PersistentVolume{}
		volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: where(term("zone-a"), term("zone-b"))}
		canary := etcd.Canary(set, volume).Spec.Template.Spec
		return canary.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	assert.Equal(t, where(term("zone-a"), term("zone-b")), asked(desired.Etcd{}))

	wishes := desired.Etcd{}
	wishes.Pods.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: where(term("fast")),
	}}
	both := func(key string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: append(term("fast").MatchExpressions, term(key).MatchExpressions...)}
	}
	assert.Equal(t, where(both("zone-a"), both("zone-b")), asked(wishes))
	assert.Equal(t, where(term("fast")), wishes.Pods.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
}
