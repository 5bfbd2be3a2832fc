// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/contract"
)

func TestRequireSameNode_OverridesOnePodPerNode(t *testing.T) {
	t.Parallel()
	k0s := K0s{Names: Names{Cluster: "tiger"}}
	terms := []corev1.PodAffinityTerm{
		{LabelSelector: &metav1.LabelSelector{MatchLabels: contract.ClusterLabels("tiger")}},
		{LabelSelector: &metav1.LabelSelector{MatchLabels: contract.ClusterLabels("other")}},
	}
	template := corev1.PodTemplateSpec{ObjectMeta: k0s.Names.Meta(RoleControlPlane, "")}
	template.Spec.Affinity = placement{RoleControlPlane, template.Labels}.affinity(&corev1.Affinity{
		PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms},
	})
	require.True(t, repelsOwnPods(template))
	k0s.requireSameNode(&template)
	assert.Equal(t, terms[1:], template.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
}

func TestNeedsSingleNode_IgnoresUnrequestedReadOnlyMode(t *testing.T) {
	t.Parallel()
	claim := &corev1.PersistentVolumeClaim{}
	claim.Status.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce, corev1.ReadOnlyMany}
	for _, mode := range claim.Status.AccessModes {
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{mode}
		single, err := NeedsSingleNode(map[string]*corev1.PersistentVolumeClaim{"audit": claim}, 1)
		require.NoError(t, err)
		assert.Equal(t, mode == corev1.ReadWriteOnce, single, mode)
	}
}
