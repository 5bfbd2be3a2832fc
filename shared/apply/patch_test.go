// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func newCluster(t *testing.T) *clusterv1.Cluster {
	t.Helper()
	cluster := testenv.Cluster(env.Namespace(t))
	env.Create(t, cluster)
	return cluster
}

func TestPatchStatus_WritesOnlyChanges(t *testing.T) {
	applier, writes := countingApplier(t)
	cluster := newCluster(t)
	before := cluster.DeepCopy()
	conditions.Set(cluster, "Available", conditions.True("Available", ""))
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)
	cluster.Spec.Paused = new(true)
	cluster.Labels = map[string]string{"not": "status"}

	require.NoError(t, applier.PatchStatus(t.Context(), before, cluster))
	require.EqualValues(t, 1, writes.Load())
	live := cluster.DeepCopy()
	env.Get(t, live)
	assert.Equal(t, live.ResourceVersion, cluster.ResourceVersion)
	assert.True(t, conditions.IsTrue(live, "Available"))
	assert.True(t, *live.Status.Initialization.ControlPlaneInitialized)
	assert.Nil(t, live.Spec.Paused, "only the status is written")
	assert.Empty(t, live.Labels)

	require.NoError(t, applier.PatchStatus(t.Context(), cluster.DeepCopy(), cluster))
	assert.EqualValues(t, 1, writes.Load(), "an unchanged status should cause no request")
}

func TestPatchStatus_RemovesFields(t *testing.T) {
	applier, _ := countingApplier(t)
	cluster := newCluster(t)
	before := cluster.DeepCopy()
	cluster.Status.Phase = "Provisioned"
	conditions.Set(cluster, "A", conditions.True("A", ""))
	require.NoError(t, applier.PatchStatus(t.Context(), before, cluster))

	before = cluster.DeepCopy()
	cluster.Status.Phase = ""
	cluster.SetConditions(nil)
	require.NoError(t, applier.PatchStatus(t.Context(), before, cluster))

	env.Get(t, cluster)
	assert.Empty(t, cluster.Status.Phase)
	assert.Empty(t, cluster.Status.Conditions)
}

func TestPatch_ConflictsWithNewerObject(t *testing.T) {
	applier, _ := countingApplier(t)
	cluster := newCluster(t)
	stale := cluster.DeepCopy()
	cluster.Labels = map[string]string{"newer": "yes"}
	require.NoError(t, env.Client.Update(t.Context(), cluster))

	changed := stale.DeepCopy()
	changed.Status.Phase = "Provisioned"
	changed.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "a", Port: 1}

	assert.True(t, apierrors.IsConflict(applier.PatchStatus(t.Context(), stale, changed)))
	assert.True(t, apierrors.IsConflict(applier.PatchSpec(t.Context(), stale, changed)))
	assert.True(t, apierrors.IsConflict(applier.EnsureFinalizer(t.Context(), stale, "a.b/c")))
}

func TestPatchSpec_SetsEndpoint(t *testing.T) {
	applier, writes := countingApplier(t)
	cluster := newCluster(t)
	conditions.Set(cluster, "NotYet", conditions.False("Written", "kept in memory for the report"))
	before := cluster.DeepCopy()
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "10.0.0.1", Port: 6443}

	require.NoError(t, applier.PatchSpec(t.Context(), before, cluster))
	assert.EqualValues(t, 1, writes.Load())
	assert.NotNil(t, conditions.Get(cluster, "NotYet"), "the unwritten status survives")
	live := cluster.DeepCopy()
	env.Get(t, live)
	assert.Equal(t, "10.0.0.1", live.Spec.ControlPlaneEndpoint.Host)
	assert.Equal(t, live.Generation, cluster.Generation)
	assert.Empty(t, live.Status.Conditions)

	statusBefore := before.DeepCopy()
	statusBefore.Status = clusterv1.ClusterStatus{}
	require.NoError(
		t,
		applier.PatchStatus(t.Context(), statusBefore, cluster),
		"the object should have the new resourceVersion",
	)
}

func TestPatchSpec_SetsNodeProviderID(t *testing.T) {
	applier, writes := countingApplier(t)
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{GenerateName: "node-"}}
	env.Create(t, node)
	before := node.DeepCopy()
	node.Spec.ProviderID = "test:///1"

	require.NoError(t, applier.PatchSpec(t.Context(), before, node))
	require.NoError(t, applier.PatchSpec(t.Context(), node.DeepCopy(), node))

	assert.EqualValues(t, 1, writes.Load())
	env.Get(t, node)
	assert.Equal(t, "test:///1", node.Spec.ProviderID)
}

func TestPatchSpec_RejectsDifferentObjects(t *testing.T) {
	applier, writes := countingApplier(t)
	one, two := testenv.Cluster("a"), testenv.Cluster("b")
	require.ErrorContains(t, applier.PatchSpec(t.Context(), one, two), "are different objects")
	assert.Zero(t, writes.Load())
}

func TestFinalizers(t *testing.T) {
	const finalizer = "k0smotron.io/test"
	applier, writes := countingApplier(t)
	cluster := newCluster(t)
	cluster.Finalizers = []string{"example.com/other"}
	require.NoError(t, env.Client.Update(t.Context(), cluster))

	for range 2 {
		require.NoError(t, applier.EnsureFinalizer(t.Context(), cluster, finalizer))
	}
	assert.EqualValues(t, 1, writes.Load())
	env.Get(t, cluster)
	assert.Equal(t, []string{"example.com/other", finalizer}, cluster.Finalizers)

	require.NoError(t, env.Client.Delete(t.Context(), cluster))
	env.Get(t, cluster)
	require.NoError(t, applier.EnsureFinalizer(t.Context(), cluster, "k0smotron.io/late"))
	assert.EqualValues(t, 1, writes.Load(), "a terminating object should not get a finalizer")

	for range 2 {
		require.NoError(t, applier.RemoveFinalizer(t.Context(), cluster, finalizer))
	}
	assert.EqualValues(t, 2, writes.Load())
	env.Get(t, cluster)
	assert.Equal(t, []string{"example.com/other"}, cluster.Finalizers)

	stale := cluster.DeepCopy()
	require.NoError(t, applier.RemoveFinalizer(t.Context(), cluster, "example.com/other"))
	require.False(t, exists(t, cluster))
	require.NoError(t, applier.RemoveFinalizer(t.Context(), stale, "example.com/other"), "NotFound should be ignored")
}

func TestEdit_IsAtomic(t *testing.T) {
	applier, writes := countingApplier(t)
	cluster := newCluster(t)
	stale := cluster.DeepCopy()
	edit := func(c *clusterv1.Cluster) error {
		return applier.Edit(t.Context(), c, func() {
			c.Finalizers, c.Annotations, c.Spec.Paused = []string{"k0smotron.io/test"}, map[string]string{"a": "b"}, new(true)
		})
	}
	require.NoError(t, edit(cluster))
	require.NoError(t, edit(cluster))
	assert.EqualValues(t, 1, writes.Load())
	live := stale.DeepCopy()
	env.Get(t, live)
	live.ManagedFields = cluster.ManagedFields
	assert.Equal(t, cluster, live)

	before := stale.DeepCopy()
	require.ErrorContains(t, edit(stale), "has been modified")
	assert.Equal(t, before, stale)
}
