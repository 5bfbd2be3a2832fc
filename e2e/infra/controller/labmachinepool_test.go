// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// fakePoolHost stores machines by name.
type fakePoolHost map[string]machine.Spec

func (h fakePoolHost) Ensure(ctx context.Context, spec machine.Spec) (machine.State, error) {
	if _, exists := h[spec.Name]; !exists {
		h[spec.Name] = spec
	}
	return h.Get(ctx, spec.Name)
}

func (h fakePoolHost) Get(_ context.Context, name string) (machine.State, error) {
	spec, exists := h[name]
	if !exists {
		return machine.State{}, machine.ErrNotFound
	}
	return machine.State{Name: name, Owner: spec.Owner, Running: true}, nil
}

func (h fakePoolHost) Destroy(_ context.Context, name string) error {
	delete(h, name)
	return nil
}

func TestLabMachinePool_ScalesWithCurrentBootstrapData(t *testing.T) {
	scheme := runtime.NewScheme()
	require.NoError(t, corev1.AddToScheme(scheme))
	require.NoError(t, clusterv1.AddToScheme(scheme))
	require.NoError(t, infrav1.AddToScheme(scheme))
	meta := metav1.ObjectMeta{Namespace: namespace, Name: "pool"}
	secret := &corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"value": []byte("old")}}
	owner := &clusterv1.MachinePool{ObjectMeta: meta, Spec: clusterv1.MachinePoolSpec{Replicas: new(int32(2))}}
	owner.Spec.Template.Spec.Bootstrap.DataSecretName = new("pool")
	pool := &infrav1.LabMachinePool{ObjectMeta: *meta.DeepCopy()}
	pool.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: "MachinePool", Name: owner.Name,
	}}
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(secret, owner, pool).WithStatusSubresource(pool).Build()
	existing := fakePoolHost{}
	reconciler := &PoolReconciler{Client: c, APIReader: c, Host: existing}
	reconcileAndExpect := func(want ...string) {
		t.Helper()
		for range 2 {
			_, err := reconciler.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(pool)})
			require.NoError(t, err)
		}
		assert.Equal(t, want, slices.Sorted(maps.Keys(existing)))
	}
	reconcileAndExpect("pool-0", "pool-1")

	secret.Data["value"] = []byte("new")
	require.NoError(t, c.Update(t.Context(), secret))
	owner.Spec.Replicas = new(int32(3))
	require.NoError(t, c.Update(t.Context(), owner))
	reconcileAndExpect("pool-0", "pool-1", "pool-2")
	assert.Equal(t, "old", string(existing["pool-1"].UserData))
	assert.Equal(t, "new", string(existing["pool-2"].UserData))
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(pool), pool))
	assert.Equal(t, []string{"lab://pool-0", "lab://pool-1", "lab://pool-2"}, pool.Spec.ProviderIDList)
	assert.True(t, *pool.Status.Ready)
	assert.EqualValues(t, 3, *pool.Status.Replicas)

	owner.Spec.Replicas = new(int32(1))
	require.NoError(t, c.Update(t.Context(), owner))
	reconcileAndExpect("pool-0")
	require.NoError(t, c.Delete(t.Context(), pool))
	reconcileAndExpect()
	assert.True(
		t,
		apierrors.IsNotFound(c.Get(t.Context(), client.ObjectKeyFromObject(pool), pool)),
		"the finalizer must be removed",
	)
}
