// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const watchTimeout = 15 * time.Second

func TestWatches_UserSecretTriggersReconcile(t *testing.T) {
	t.Parallel()
	f := newFixture(t, kine)
	pair := newPair(t, pki.KubernetesCA, time.Now())
	ca := f.supply(pki.KubernetesCA, pki.Pair{Cert: pair.Cert, Key: newPair(t, pki.KubernetesCA, time.Now()).Key})
	database := f.dataSource("")
	database.Labels = map[string]string{clusterv1.ClusterNameLabel: f.cluster.Name}
	require.NoError(t, env.Client.Update(t.Context(), database))
	f.start()
	f.waitForCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse, watchTimeout)

	env.Change(t, ca, func() {
		ca.Data[pki.PrivateKeyKey] = pair.Key
	})
	f.waitForCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue, watchTimeout)
	f.waitForCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse, watchTimeout)

	env.Change(t, database, func() {
		database.Data[controlplanev1.KineDataSourceKey] = []byte(f.databaseURL())
	})
	f.waitForObject(f.names().Service(), &corev1.Service{})
	f.assignAddress()
	f.waitForObject(f.names().Deployment(), &appsv1.Deployment{})
	before := f.deployment().Generation

	env.Change(t, database, func() {
		database.Data[controlplanev1.KineDataSourceKey] = []byte(f.databaseURL() + "?sslmode=require")
	})
	require.Eventually(t, func() bool { return f.deployment().Generation > before }, watchTimeout, 20*time.Millisecond)
}

func TestWatches_RepairDrift(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.start()
	f.bringUp()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(3)) })
	f.waitForObject(f.names().Deployment(), &policyv1.PodDisruptionBudget{})
	cases := map[string]struct {
		object   client.Object
		modify   func(client.Object)
		repaired func(client.Object) bool
	}{
		"Replicas": {
			object:   &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: f.names().Deployment()}},
			modify:   func(o client.Object) { o.(*appsv1.Deployment).Spec.Replicas = new(int32(0)) },
			repaired: func(o client.Object) bool { return *o.(*appsv1.Deployment).Spec.Replicas == 3 },
		},
		"Selector": {
			object: &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: f.names().Service()}},
			modify: func(o client.Object) { o.(*corev1.Service).Spec.Selector["k0smotron.io/role"] = "other" },
			repaired: func(o client.Object) bool {
				return o.(*corev1.Service).Spec.Selector["k0smotron.io/role"] == "controlplane"
			},
		},
		"Budget": {
			object:   &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: f.names().Deployment()}},
			modify:   func(o client.Object) { o.(*policyv1.PodDisruptionBudget).Spec.MaxUnavailable.IntVal = 0 },
			repaired: func(o client.Object) bool { return o.(*policyv1.PodDisruptionBudget).Spec.MaxUnavailable.IntVal == 1 },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) { // Not parallel: the subtests share one control plane.
			tc.object.SetNamespace(f.namespace)
			env.Change(t, tc.object, func() {
				tc.modify(tc.object)
			})
			require.Eventually(
				t,
				func() bool { env.Get(t, tc.object); return tc.repaired(tc.object) },
				watchTimeout,
				20*time.Millisecond,
			)
		})
	}
	t.Run("Deleted", func(t *testing.T) {
		for _, object := range []client.Object{
			&corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: f.names().Service()}},
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: f.cluster.Name + "-k0s-join"}},
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: f.cluster.Name + "-kubeconfig"}},
		} {
			object.SetNamespace(f.namespace)
			require.NoError(t, env.Client.Delete(t.Context(), object))
			object.SetResourceVersion("")
			f.waitForObject(object.GetName(), object)
		}
	})
}

func TestReconcile_HonorsWatchFilter(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconciler.Shard.Name = "mine"
	f.reconcile()
	assert.Empty(t, f.controlPlane.Finalizers)

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Labels[clusterv1.WatchLabel] = "mine" })
	f.reconcile()
	assert.Equal(t, "mine", f.controlPlane.Status.Shard)
	f.reconcile()
	assert.NotEmpty(t, f.controlPlane.Finalizers)
}

func TestReconcile_IsolatesControlPlanesInOneNamespace(t *testing.T) {
	t.Parallel()
	first := newFixture(t).available()
	second := first.neighbor("lion")
	second.available()
	before := first.versions()
	first.reconcile()
	second.reconcile()
	assert.Equal(t, before, first.versions())

	second.deleteCluster()
	second.reconcile()
	second.assertDeleted(second.controlPlane)
	first.reconcile()
	first.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.NotNil(t, first.deployment())
}

// neighbor creates another control plane in the same namespace.
func (f *fixture) neighbor(name string) *fixture {
	f.t.Helper()
	other := &fixture{t: f.t, namespace: f.namespace, clock: f.clock, workload: &fakeWorkload{}}
	other.cluster = testenv.Cluster(f.namespace, func(c *clusterv1.Cluster) { c.Name = name })
	env.Create(f.t, other.cluster)
	other.controlPlane = newControlPlane(f.namespace, name)
	testenv.OwnedBy(other.controlPlane, other.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(f.t, other.controlPlane)
	other.reconciler = newReconciler(env.Client, other.clock, other.workload)
	return other
}
