// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// createClaim creates the claim of the first etcd member, as the StatefulSet controller would.
func (f *fixture) createClaim() *corev1.PersistentVolumeClaim {
	f.t.Helper()
	claim := newClaim(f.names(), f.names().EtcdClaim(0))
	env.Create(f.t, claim)
	return claim
}

func newClaim(names desired.Names, name string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: names.Namespace, Name: name, Labels: names.Selector(desired.RoleEtcd)},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources: corev1.VolumeResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceStorage: quantity("1Gi")},
			},
		},
	}
}

func (f *fixture) assertDeleted(object client.Object) {
	f.t.Helper()
	err := env.Client.Get(f.t.Context(), client.ObjectKeyFromObject(object), object)
	if err == nil {
		assert.False(f.t, object.GetDeletionTimestamp().IsZero(), "%T %s is not being deleted", object, object.GetName())
		return
	}
	assert.True(f.t, apierrors.IsNotFound(err), "%v", err)
}

func TestDeletion_WaitsForMachinesAndDeletesVolumes(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim, deployment := f.createClaim(), f.deployment()
	other := f.createOtherClustersClaim()
	for i := range 7 {
		env.Create(t, testenv.Machine(f.namespace, fmt.Sprintf("worker-%d", i)))
	}
	f.deleteCluster()

	f.reconcile()
	deleting := f.condition(controlplanev1.DeletingCondition, metav1.ConditionTrue)
	assert.Equal(t, controlplanev1.WaitingForWorkersDeletionReason, deleting.Reason)
	assert.Contains(t, deleting.Message, "worker-0, worker-1, worker-2, worker-3, worker-4 and 2 more")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, deployment.ResourceVersion, f.deployment().ResourceVersion)
	assert.Equal(t, int32(1), *f.controlPlane.Status.ReadyReplicas)
	before := f.versions()
	f.reconcile()
	assert.Equal(t, before, f.versions(), "waiting writes nothing")

	for i := range 7 {
		require.NoError(t, env.Client.Delete(t.Context(), testenv.Machine(f.namespace, fmt.Sprintf("worker-%d", i))))
	}
	f.reconcile()
	f.assertDeleted(f.controlPlane)
	f.assertDeleted(deployment)
	f.assertDeleted(&appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: f.names().Etcd()}})
	f.assertDeleted(claim)
	assert.True(t, get(f, other.Name, &corev1.PersistentVolumeClaim{}).DeletionTimestamp.IsZero())
	assert.Equal(t, []client.ObjectKey{client.ObjectKeyFromObject(f.controlPlane)}, f.workload.forgotten)
	f.reconcile() // Reconciling a deleted object succeeds.
}

func TestDeletion_RetainsVolumesOnRequest(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim := f.createClaim()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.AutoDeletePVCs = new(false) })
	f.reconcile()
	expect := f.recordEvents()
	f.deleteCluster()
	f.reconcile()
	f.assertDeleted(f.controlPlane)
	expect(append(deletionEvents(), "VolumeReleased: .*data-tiger-etcd-0: the Cluster is being deleted")...)
	kept := get(f, claim.Name, &corev1.PersistentVolumeClaim{})
	assert.True(t, kept.DeletionTimestamp.IsZero())
	assert.NotContains(t, kept.Finalizers, contract.DataFinalizer, "no controller would remove the finalizer later")
}

func (f *fixture) createOtherClustersClaim() *corev1.PersistentVolumeClaim {
	f.t.Helper()
	other := newClaim(desired.Names{Namespace: f.namespace, Cluster: "another"}, "other-cluster")
	env.Create(f.t, other)
	return other
}

func TestDeletion_EdgeCases(t *testing.T) {
	t.Parallel()
	t.Run("BeforeFirstReconcile", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		f.deleteCluster()
		f.reconcile()
		f.assertDeleted(f.controlPlane)
	})
	t.Run("AfterFirstReconcile", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		f.reconcile()
		f.deleteCluster()
		f.reconcile()
		f.assertDeleted(f.controlPlane)
	})
	t.Run("ClusterAlreadyDeleted", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t).available()
		require.NoError(t, env.Client.Delete(t.Context(), f.cluster))
		require.NoError(t, env.Client.Delete(t.Context(), f.controlPlane))
		f.reconcile()
		f.assertDeleted(f.controlPlane)
	})
	t.Run("Paused", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t).available()
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Annotations = map[string]string{"cluster.x-k8s.io/paused": ""}
		})
		f.deleteCluster()
		f.reconcile()
		assert.NotNil(t, f.deployment(), "pausing must also block the deletion")
	})
}

func machinePool(namespace, name, cluster string) *clusterv1.MachinePool {
	pool := &clusterv1.MachinePool{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster},
	}}
	pool.Spec.ClusterName = cluster
	pool.Spec.Template.Spec = testenv.Machine(namespace, name).Spec
	pool.Spec.Template.Spec.ClusterName = cluster
	return pool
}

func TestDeletion_PollsMachinePools(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	deployment := f.deployment()
	machine, pool := testenv.Machine(f.namespace, "worker"), machinePool(f.namespace, "pool-a", f.cluster.Name)
	env.Create(t, machine, pool, machinePool(f.namespace, "other-cluster", "lion"))
	f.deleteCluster()

	assert.Zero(t, f.reconcile(), "Machines are watched, not polled")
	assert.Contains(
		t,
		f.condition(controlplanev1.DeletingCondition, metav1.ConditionTrue).Message,
		"Machines to be deleted",
	)

	require.NoError(t, env.Client.Delete(t.Context(), machine))
	assert.Equal(t, 10*time.Second, f.reconcile().RequeueAfter)
	condition := f.condition(controlplanev1.DeletingCondition, metav1.ConditionTrue)
	assert.Equal(t, controlplanev1.WaitingForWorkersDeletionReason, condition.Reason)
	assert.Contains(t, condition.Message, "MachinePools to be deleted, because they need the API server: pool-a")
	assert.Equal(t, deployment.ResourceVersion, f.deployment().ResourceVersion)

	require.NoError(t, env.Client.Delete(t.Context(), pool))
	f.reconcile()
	f.assertDeleted(f.controlPlane)
}

func TestDeletion_OnlyToleratesMissingMachinePoolKind(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		unknown string
		err     error
		blocked bool
	}{
		"NeverServed":    {unknown: "MachinePoolList", err: &meta.NoKindMatchError{}},
		"NoLongerServed": {unknown: "MachinePoolList", err: apierrors.NewNotFound(schema.GroupResource{}, "")},
		"Forbidden": {
			unknown: "MachinePoolList",
			err:     apierrors.NewForbidden(schema.GroupResource{}, "", nil),
			blocked: true,
		},
		"MachinesNotServed": {unknown: "MachineList", err: &meta.NoKindMatchError{}, blocked: true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.reconcile()
			f.reconciler.Live = interceptor.NewClient(env.Client, interceptor.Funcs{List: func(
				ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption,
			) error {
				if list.GetObjectKind().GroupVersionKind().Kind == tc.unknown {
					return tc.err
				}
				return c.List(ctx, list, options...)
			}})
			f.deleteCluster()
			_, err := f.tryReconcile()
			if tc.blocked {
				require.ErrorIs(t, err, tc.err)
				assert.NotEmpty(t, f.controlPlane.Finalizers)
				return
			}
			require.NoError(t, err)
			f.assertDeleted(f.controlPlane)
		})
	}
}
