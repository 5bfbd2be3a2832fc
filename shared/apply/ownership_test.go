// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func labeledChild(cluster *clusterv1.Cluster, key string) *corev1.Secret {
	secret := testenv.Secret(cluster.Namespace, "child", map[string]string{key: "v"})
	secret.Labels = map[string]string{clusterv1.ClusterNameLabel: cluster.Name, contract.RoleLabel: "api"}
	return secret
}

func TestApply_LeavesUnrelatedObjectUnchanged(t *testing.T) {
	applier := apply.New(testenv.LikeCache(env.Client), fieldOwner).WithLive(env.Client)
	for name, change := range map[string]func(*corev1.Secret){
		"NotCached":    func(s *corev1.Secret) { s.Labels = nil },
		"OtherCluster": func(s *corev1.Secret) { s.Labels[clusterv1.ClusterNameLabel] = "other" },
		"NoRole":       func(s *corev1.Secret) { delete(s.Labels, contract.RoleLabel) },
		"OtherController": func(s *corev1.Secret) {
			s.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "a", UID: "a", Controller: new(true)}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(t)
			existing := labeledChild(cluster, "theirs")
			change(existing)
			env.Create(t, existing)
			version := existing.ResourceVersion

			err := applier.Apply(t.Context(), cluster, labeledChild(cluster, "ours"))

			require.ErrorContains(t, err, "Secret child")
			assert.Equal(t, conditions.NameConflict, conditions.FromError(err).Reason)
			env.Get(t, existing)
			assert.Equal(t, version, existing.ResourceVersion)
		})
	}
}

func TestApply_AdoptsRestoredObjectAndCanRemoveItsFields(t *testing.T) {
	applier, cluster := apply.New(env.Client, fieldOwner), newCluster(t)
	env.Create(t, labeledChild(cluster, "old"))
	updated := labeledChild(cluster, "new")

	require.NoError(t, applier.Apply(t.Context(), cluster, labeledChild(cluster, "old"), updated))

	assert.True(t, metav1.IsControlledBy(updated, cluster))
	assert.Equal(t, map[string][]byte{"new": []byte("v")}, updated.Data)
}
