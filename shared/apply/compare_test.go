// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestApply_ComparisonCacheDetectsEveryChange(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	applier, writes := countingApplier(t)
	writtenOnce := func(description string, owner, desired client.Object) {
		t.Helper()
		writes.Store(0)
		for range 3 {
			require.NoError(t, applier.Apply(t.Context(), owner, desired.DeepCopyObject().(client.Object)), description)
		}
		assert.EqualValues(t, 1, writes.Load(), description)
	}
	desired := &corev1.ConfigMap{ObjectMeta: meta(namespace, "a"), Data: map[string]string{"key": "first"}}
	writtenOnce("new object", nil, desired)
	desired.Data["key"] = "second"
	writtenOnce("changed desired state", nil, desired)
	live := desired.DeepCopy()
	env.Change(t, live, func() { live.Data["key"] = "drift" })
	writtenOnce("drift", nil, desired)
	require.NoError(t, env.Client.Delete(t.Context(), live))
	writtenOnce("deleted object", nil, desired)

	cluster := &clusterv1.Cluster{ObjectMeta: meta(namespace, "b"), Spec: clusterv1.ClusterSpec{Paused: new(false)}}
	writtenOnce("new custom resource", nil, cluster)
	cluster.Spec.Paused = new(true)
	writtenOnce("changed custom resource", nil, cluster)
	env.Get(t, cluster)
	writtenOnce("added owner", cluster, desired)
}

// Additional fields are usually allowed, but an additional selector label removes all endpoints.
func TestApply_RevertsExtraServiceSelector(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	applier, _ := countingApplier(t)
	live := service(namespace)
	require.NoError(t, applier.Apply(t.Context(), nil, live))
	env.Change(t, live, func() { live.Spec.Selector["another"] = "label" })
	after := service(namespace)
	require.NoError(t, applier.Apply(t.Context(), nil, after))
	assert.Equal(t, service(namespace).Spec.Selector, after.Spec.Selector)
}
