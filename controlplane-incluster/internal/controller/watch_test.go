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

const soon = 15 * time.Second

// TestSecretsWakeTheRightOne: a data source that appears, a key that is added, a password that changes, a supplied CA that
// is put right.
func TestSecretsWakeTheRightOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kine)
	bad := newPair(t, pki.KubernetesCA, time.Now())
	ca := w.supply(pki.KubernetesCA, pki.Pair{Cert: bad.Cert, Key: newPair(t, pki.KubernetesCA, time.Now()).Key})
	database := w.dataSource("")
	database.Labels = map[string]string{clusterv1.ClusterNameLabel: w.cluster.Name}
	require.NoError(t, env.Client.Update(t.Context(), database))
	w.start()
	w.becomes(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse, soon)

	env.Change(t, ca, func() {
		ca.Data[pki.PrivateKeyKey] = bad.Key
	})
	w.becomes(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue, soon)
	w.becomes(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse, soon)

	env.Change(t, database, func() {
		database.Data[controlplanev1.KineDataSourceKey] = []byte(w.source())
	})
	w.exists(w.names().Service(), &corev1.Service{})
	w.giveAddress()
	w.exists(w.names().Deployment(), &appsv1.Deployment{})
	before := w.deployment().Generation

	env.Change(t, database, func() {
		database.Data[controlplanev1.KineDataSourceKey] = []byte(w.source() + "?sslmode=require")
	})
	require.Eventually(t, func() bool { return w.deployment().Generation > before }, soon, 20*time.Millisecond)
}

// TestDriftIsRepaired: what somebody changes or deletes by hand comes back.
func TestDriftIsRepaired(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.start()
	w.comeUp()
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(3)) })
	w.exists(w.names().Deployment(), &policyv1.PodDisruptionBudget{})
	w.exists(w.names().Etcd(), &policyv1.PodDisruptionBudget{})
	cases := map[string]struct {
		object client.Object
		spoil  func(client.Object)
		whole  func(client.Object) bool
	}{
		"Replicas": {
			object: &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: w.names().Deployment()}},
			spoil:  func(o client.Object) { o.(*appsv1.Deployment).Spec.Replicas = new(int32(0)) },
			whole:  func(o client.Object) bool { return *o.(*appsv1.Deployment).Spec.Replicas == 3 },
		},
		"Selector": {
			object: &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: w.names().Service()}},
			spoil:  func(o client.Object) { o.(*corev1.Service).Spec.Selector["k0smotron.io/role"] = "nobody" },
			whole: func(o client.Object) bool {
				return o.(*corev1.Service).Spec.Selector["k0smotron.io/role"] == "controlplane"
			},
		},
		"Budget": {
			object: &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: w.names().Etcd()}},
			spoil:  func(o client.Object) { o.(*policyv1.PodDisruptionBudget).Spec.MaxUnavailable.IntVal = 0 },
			whole:  func(o client.Object) bool { return o.(*policyv1.PodDisruptionBudget).Spec.MaxUnavailable.IntVal == 1 },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) { // They share one control plane.
			tc.object.SetNamespace(w.namespace)
			env.Change(t, tc.object, func() {
				tc.spoil(tc.object)
			})
			require.Eventually(t, func() bool { env.Get(t, tc.object); return tc.whole(tc.object) }, soon, 20*time.Millisecond)
		})
	}
	t.Run("Deleted", func(t *testing.T) { // As above.
		for _, object := range []client.Object{
			&corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: w.names().Service()}},
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: w.cluster.Name + "-k0s-join"}},
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: w.cluster.Name + "-kubeconfig"}},
		} {
			object.SetNamespace(w.namespace)
			require.NoError(t, env.Client.Delete(t.Context(), object))
			object.SetResourceVersion("")
			w.exists(object.GetName(), object)
		}
	})
}

// TestWatchFilter: objects without the label are others' business, also when an event of a child leads to them.
func TestWatchFilter(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.reconciler.WatchFilter = "mine"
	w.reconcile()
	assert.Empty(t, w.controlPlane.Finalizers)

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Labels[clusterv1.WatchLabel] = "mine" })
	w.reconcile()
	assert.NotEmpty(t, w.controlPlane.Finalizers)
}

// TestTwoControlPlanesInOneNamespace do not disturb each other.
func TestTwoControlPlanesInOneNamespace(t *testing.T) {
	t.Parallel()
	first := newWorld(t).available()
	second := first.neighbour("lion")
	second.available()
	before := first.versions()
	for name := range before {
		if !assert.NotEmpty(t, name) {
			return
		}
	}
	first.reconcile()
	second.reconcile()
	assert.Equal(t, before, first.versions())

	require.NoError(t, env.Client.Delete(t.Context(), second.controlPlane))
	second.reconcile()
	second.gone(second.controlPlane)
	first.reconcile()
	first.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.NotNil(t, first.deployment())
}

// neighbour is another control plane in the same namespace.
func (w *world) neighbour(name string) *world {
	w.t.Helper()
	other := &world{t: w.t, namespace: w.namespace, clock: w.clock, hosted: &fakeClusters{}}
	other.cluster = testenv.Cluster(w.namespace, func(c *clusterv1.Cluster) { c.Name = name })
	env.Create(w.t, other.cluster)
	other.controlPlane = newControlPlane(w.namespace, name)
	testenv.OwnedBy(other.controlPlane, other.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(w.t, other.controlPlane)
	other.reconciler = newReconciler(env.Client, other.clock, other.hosted)
	return other
}

// TestScalingIsTold while a pod is missing, and while one is too many, but not the one that a rollout adds.
func TestScalingIsTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	told := func(pods int32, up, down metav1.ConditionStatus) {
		t.Helper()
		w.reconcile()
		w.is(controlplanev1.ScalingUpCondition, up)
		w.is(controlplanev1.ScalingDownCondition, down)
		assert.Equal(t, pods, *w.controlPlane.Status.Replicas)
	}
	told(1, metav1.ConditionFalse, metav1.ConditionFalse)
	w.runPod("second", corev1.ConditionTrue)
	told(2, metav1.ConditionFalse, metav1.ConditionTrue)
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneFlags = []string{"--debug"} })
	w.reconcile()
	w.runPod("second", corev1.ConditionFalse)
	told(2, metav1.ConditionFalse, metav1.ConditionFalse)
	for _, name := range []string{w.podName(), "second"} {
		require.NoError(t, env.Client.Delete(t.Context(), get(w, name, &corev1.Pod{}), client.GracePeriodSeconds(0)))
	}
	told(0, metav1.ConditionTrue, metav1.ConditionFalse)
}

// TestShortLivedCertificatesOfK0s: k0s issues them at a start, so what the user says about their life decides about restarts,
// and is told.
func TestShortLivedCertificatesOfK0s(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kine, k0sConfig(`{"spec":{"api":{"ca":{"certificatesExpireAfter":"48h"}}}}`))
	w.dataSource(w.source())
	w.comesUpWithoutEtcd()
	for range 3 {
		assert.WithinDuration(
			t,
			w.clock.Now().Add(48*time.Hour),
			w.controlPlane.Status.CertificatesExpiryDate.Time,
			time.Second,
		)
		before := w.revision()
		w.step(27 * time.Hour)
		w.reconcile()
		assert.Equal(t, before.Name, w.revision().Name, "too early")
		w.step(5*time.Hour + time.Minute)
		w.reconcile()
		next := w.revision()
		assert.NotEqual(t, before.Name, next.Name)
		w.runK0s(1)
		w.reconcile()
		assert.Equal(t, next.Name, w.revision().Name, "once")
	}
}
