// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestReconcile_BecomesAvailable(t *testing.T) {
	t.Parallel()
	f := newFixture(t)

	// Without an address, etcd starts but k0s does not.
	f.reconcile()
	f.reconcile()
	assert.Contains(t, f.controlPlane.Finalizers, controlplanev1.ControlPlaneFinalizer)
	f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	endpoint := f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, endpoint.Message, "LoadBalancer")
	assert.NotNil(t, f.etcdSet())
	assert.Equal(t, int32(0), *f.controlPlane.Status.ReadyReplicas, "zero must be reported explicitly")
	assert.True(t, *f.controlPlane.Status.ExternalManagedControlPlane)

	// With the address, one reconcile creates all remaining children.
	f.assignAddress()
	f.reconcile()
	f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)
	f.condition(controlplanev1.InitializedCondition, metav1.ConditionFalse)
	assert.NotNil(t, f.deployment())
	assert.True(t, f.controlPlane.Spec.ControlPlaneEndpoint.IsZero(), "the endpoint is only published at initialization")
	assert.Zero(t, f.workload.probeReads, "there is nothing to probe without a ready pod")

	// The pod is ready, but the endpoint is unreachable.
	f.runEtcd(1)
	f.runK0s(1)
	f.workload.respond(0, "the API server cannot be reached: no route to host")
	assert.Zero(t, f.reconcile(), "the prober triggers the next reconcile")
	condition := f.condition(controlplanev1.InitializedCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "https://10.211.0.200:30443: the API server cannot be reached: no route to host")
	assert.True(t, f.controlPlane.Spec.ControlPlaneEndpoint.IsZero())

	// Initialization is reported before the ClusterConfig is applied.
	f.workload.up()
	f.reconcile()
	assert.True(t, f.controlPlane.Initialized())
	assert.Equal(t, clusterv1.APIEndpoint{Host: "10.211.0.200", Port: 30443}, f.controlPlane.Spec.ControlPlaneEndpoint)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Empty(t, f.workload.applied)
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)

	f.reconcile()
	assert.Len(t, f.workload.applied, 1)
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Equal(t, "v1.36.3+k0s.2", f.controlPlane.Status.Version)
	assert.Equal(t, []clusterv1.StatusVersion{{Version: "v1.36.3+k0s.2", Replicas: 1}}, f.controlPlane.Status.Versions)
	assert.Equal(t, int32(1), *f.controlPlane.Status.UpToDateReplicas)
	assert.Equal(t, f.controlPlane.Generation, f.controlPlane.Status.ObservedGeneration)
	assert.False(t, f.controlPlane.Status.CertificatesExpiryDate.IsZero())
}

func TestKubeconfig_PublishedWithJoinInfoBeforeInitialization(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.KubeconfigSecretMetadata = clusterv1.ObjectMeta{
			Labels: map[string]string{
				"team":                     "cats",
				clusterv1.ClusterNameLabel: "lion",
			},
			Annotations: map[string]string{"a": "b"},
		}
	})
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	require.False(t, f.controlPlane.Initialized())

	assert.Equal(t, map[string]string{"team": "cats", clusterv1.ClusterNameLabel: "tiger"}, f.secret("kubeconfig").Labels)
	assert.Equal(t, "b", f.secret("kubeconfig").Annotations["a"])
	content, err := kubeconfig.Parse(f.secret("kubeconfig").Data["value"])
	require.NoError(t, err)
	assert.Equal(t, "https://10.211.0.200:30443", content.Server)
	ca := f.secret("ca").Data["tls.crt"]
	assert.Equal(t, string(ca), string(content.CA))

	join, err := contract.ParseJoinInfo(f.secret("k0s-join"))
	require.NoError(t, err)
	assert.Equal(t, "https://10.211.0.200:30443", join.WorkerURL)
	assert.Equal(t, string(ca), string(join.CA))
	assert.Empty(t, join.ControllerURL, "no controller joins a hosted control plane")
	owner := metav1.GetControllerOf(f.secret("k0s-join"))
	require.NotNil(t, owner)
	assert.Equal(t, f.controlPlane.UID, owner.UID)
}

func TestReconcile_IdleWritesNothing(t *testing.T) {
	t.Parallel()
	cases := map[string]func(*controlplanev1.K0smotronControlPlane){
		"Etcd": func(*controlplanev1.K0smotronControlPlane) {},
		"EveryField": func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.Replicas = new(int32(1))
			c.Spec.Service.Annotations = map[string]string{"example.org/a": "b"}
			c.Spec.Resources.Requests = corev1.ResourceList{"cpu": quantity("1000m"), "memory": quantity("1024Mi")}
			c.Spec.Storage.Etcd.Persistence.Size = quantity("2048Mi")
			c.Spec.ControlPlaneFlags = []string{"--disable-components=coredns", "--debug"}
			c.Spec.K0sConfig.Raw = []byte(`{"spec":{"telemetry":{"enabled":false}}}`)
			c.Spec.Rollout.After = metav1.NewTime(testenv.Now.Add(-time.Hour))
		},
	}
	for name, override := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, override).available()
			before := f.versions()
			f.workload.statusReads = 0
			for range 3 {
				assert.Zero(t, f.reconcile())
			}
			assert.Equal(t, before, f.versions())
			assert.Zero(t, f.workload.statusReads, "the ClusterConfig status must not be read again")
		})
	}
}

func TestReconcile_SupportsLongestClusterName(t *testing.T) {
	t.Parallel()
	const name = "a-name-that-has-exactly-sixty-three-characters-which-is-a-limit"
	require.Len(t, name, 63)
	f := newFixtureNamed(t, name).available()
	assert.LessOrEqual(t, len(f.deployment().Name), 46)
	assert.LessOrEqual(t, len(f.names().Service()), 63)
	assert.NotNil(t, f.secret("kubeconfig"), "Cluster API's Secret names must not be truncated")
}

func TestReconcile_SupportsClusterNamesInvalidForServices(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"0tiger", "tiger.zoo.example.org"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixtureNamed(t, name).available()
			assert.Equal(
				t,
				name,
				f.deployment().Spec.Template.Labels[clusterv1.ClusterNameLabel],
				"the label must contain the original name",
			)
			assert.NotNil(t, get(f, name+"-ca", &corev1.Secret{}), "Cluster API's Secret names must not be changed")
			assert.Len(t, f.children(), childCount)
			f.deleteCluster()
			f.reconcile()
			f.assertDeleted(f.controlPlane)
		})
	}
}

func TestReconcile_PausedCreatesNothing(t *testing.T) {
	t.Parallel()
	cases := map[string]func(*fixture){
		"Cluster": func(f *fixture) {
			f.cluster.Spec.Paused = new(true)
			require.NoError(t, env.Client.Update(t.Context(), f.cluster))
		},
		"Annotation": func(f *fixture) {
			f.change(func(c *controlplanev1.K0smotronControlPlane) {
				c.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
			})
		},
	}
	for name, pause := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			pause(f)
			f.reconcile()
			f.condition(controlplanev1.PausedCondition, metav1.ConditionTrue)
			secrets := &corev1.SecretList{}
			require.NoError(t, env.Client.List(t.Context(), secrets, inNamespace(f)))
			assert.Empty(t, secrets.Items)
			assert.Empty(t, f.controlPlane.Finalizers)
		})
	}
}

func TestInitialization_PrecedesClusterConfig(t *testing.T) {
	t.Parallel()
	f := starting(t)
	f.runEtcd(1)
	f.runK0s(1)
	f.workload.up()
	f.reconcile()
	f.condition(controlplanev1.InitializedCondition, metav1.ConditionTrue)
	assert.Empty(t, f.workload.applied)
	assert.EqualValues(
		t,
		storage,
		f.secret("identity").Data[desired.KeyStorage],
		"the identity Secret must be written first",
	)
}

func TestInitialization_WaitsForJoinInfo(t *testing.T) {
	t.Parallel()
	f := starting(t)
	join := f.secret("k0s-join")
	env.Change(t, join, func() { join.Data, join.Immutable = nil, new(true) })
	f.runEtcd(1)
	f.runK0s(1)
	f.workload.up()
	_, err := f.tryReconcile()
	require.ErrorContains(t, err, join.Name)
	f.condition(controlplanev1.InitializedCondition, metav1.ConditionFalse)
	assert.Nil(t, f.controlPlane.Status.Initialization.ControlPlaneInitialized)
}

func starting(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	f.runK0s(0)
	f.reconcile()
	return f
}
