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

// TestNothingIsMissedAtRest: that there was nothing to write counts for one wish, one owner and one version of the live object.
func TestNothingIsMissedAtRest(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	applier, writes := counted()
	writtenOnce := func(why string, owner, wanted client.Object) {
		t.Helper()
		writes.Store(0)
		for range 3 {
			require.NoError(t, applier.Apply(t.Context(), owner, wanted.DeepCopyObject().(client.Object)), why)
		}
		assert.EqualValues(t, 1, writes.Load(), why)
	}
	wanted := &corev1.ConfigMap{ObjectMeta: meta(namespace, "a"), Data: map[string]string{"key": "first"}}
	writtenOnce("it is new", nil, wanted)
	wanted.Data["key"] = "second"
	writtenOnce("another wish", nil, wanted)
	live := wanted.DeepCopy()
	env.Change(t, live, func() { live.Data["key"] = "drift" })
	writtenOnce("drift", nil, wanted)
	require.NoError(t, env.Client.Delete(t.Context(), live))
	writtenOnce("it is gone", nil, wanted)

	cluster := &clusterv1.Cluster{ObjectMeta: meta(namespace, "b"), Spec: clusterv1.ClusterSpec{Paused: new(false)}}
	writtenOnce("a custom kind", nil, cluster)
	cluster.Spec.Paused = new(true)
	writtenOnce("another spec of a custom kind", nil, cluster)
	env.Get(t, cluster)
	writtenOnce("an owner", cluster, wanted)
}

// TestSelectorIsOursAlone: others may add fields, but one more label here takes all endpoints away.
func TestSelectorIsOursAlone(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	applier, _ := counted()
	live := service(namespace)
	require.NoError(t, applier.Apply(t.Context(), nil, live))
	env.Change(t, live, func() { live.Spec.Selector["another"] = "label" })
	after := service(namespace)
	require.NoError(t, applier.Apply(t.Context(), nil, after))
	assert.Equal(t, service(namespace).Spec.Selector, after.Spec.Selector)
}
