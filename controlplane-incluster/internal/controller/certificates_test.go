// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// supply creates a key pair Secret as a user would: with type Opaque and without labels.
func (f *fixture) supply(purpose pki.Purpose, pair pki.Pair) *corev1.Secret {
	f.t.Helper()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: f.cluster.Name + "-" + string(purpose)},
		Type:       corev1.SecretTypeOpaque,
		Data:       map[string][]byte{pki.CertKey: pair.Cert, pki.PrivateKeyKey: pair.Key},
	}
	env.Create(f.t, secret)
	return secret
}

func newPair(t *testing.T, purpose pki.Purpose, now time.Time) pki.Pair {
	t.Helper()
	clock := testenv.Clock()
	clock.SetTime(now)
	pair, err := pki.Issuer{Clock: clock, Random: rand.Reader}.Pair(purpose)
	require.NoError(t, err)
	return pair
}

func TestCertificates_CreatedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconcile()
	before := map[string]string{}
	for _, purpose := range pki.Purposes() {
		secret := f.secret(string(purpose))
		before[secret.Name] = secret.ResourceVersion
		assert.Equal(t, clusterv1.ClusterSecretType, secret.Type)
		assert.Equal(t, f.cluster.Name, secret.Labels[clusterv1.ClusterNameLabel])
		assert.True(t, metav1.IsControlledBy(secret, f.controlPlane))
		assert.NoError(
			t,
			pki.Verify(purpose, pki.Pair{Cert: secret.Data["tls.crt"], Key: secret.Data["tls.key"]}, f.clock.Now()),
		)
	}
	f.step(9 * 365 * 24 * time.Hour)
	f.reconcile()
	for name, version := range before {
		assert.Equal(t, version, get(f, name, &corev1.Secret{}).ResourceVersion, name)
	}
}

func TestCertificates_UsesUserProvidedPair(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	supplied := f.supply(pki.KubernetesCA, newPair(t, pki.KubernetesCA, testenv.Now))
	f.reconcile()
	f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)

	live := f.secret("ca")
	assert.Equal(t, supplied.Data, live.Data)
	assert.Equal(t, supplied.Type, live.Type)
	assert.Empty(t, live.OwnerReferences, "the user's Secret must outlive the cluster")
	assert.Equal(t, f.cluster.Name, live.Labels[clusterv1.ClusterNameLabel], "the label is required to watch the Secret")
}

func TestCertificates_RejectsInvalidUserProvidedPair(t *testing.T) {
	t.Parallel()
	good, other := newPair(t, pki.KubernetesCA, testenv.Now), newPair(t, pki.KubernetesCA, testenv.Now)
	cases := map[string]struct {
		purpose pki.Purpose
		pair    pki.Pair
		want    []string
	}{
		"OtherKey": {
			pki.KubernetesCA,
			pki.Pair{Cert: good.Cert, Key: other.Key},
			[]string{"tiger-ca", "tls.crt", "matching key pair"},
		},
		"NoKey": {pki.KubernetesCA, pki.Pair{Cert: good.Cert}, []string{"tiger-ca", "tls.key"}},
		"Expired": {
			pki.KubernetesCA, newPair(t, pki.KubernetesCA, testenv.Now.Add(-11*365*24*time.Hour)),
			[]string{"tiger-ca", "expired"},
		},
		"Malformed": {pki.EtcdCA, pki.Pair{Cert: []byte("a"), Key: []byte("b")}, []string{"tiger-etcd", "tls.key"}},
		"FrontProxyWithWrongName": {
			pki.FrontProxyCA, newPair(t, pki.EtcdCA, testenv.Now),
			[]string{"tiger-proxy", "never renew", "kubernetes-front-proxy-ca"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.supply(tc.purpose, tc.pair)
			f.reconcile()
			f.assignAddress()
			f.reconcile()
			condition := f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
			for _, word := range tc.want {
				assert.Contains(t, condition.Message, word)
			}
			assert.NotContains(t, condition.Message, "PRIVATE KEY")
			deployments := &appsv1.DeploymentList{}
			require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(f)))
			assert.Empty(t, deployments.Items, "k0s must not start with an invalid pair")
		})
	}
}

func TestCertificates_RecreatesDeletedSecretsWithoutRestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	deployment, before := f.deployment(), map[string]map[string][]byte{}
	for _, purpose := range pki.Purposes() {
		secret := f.secret(string(purpose))
		before[secret.Name] = secret.Data
		require.NoError(t, env.Client.Delete(t.Context(), secret))
	}
	f.reconcile()
	for name, data := range before {
		assert.Equal(t, data, get(f, name, &corev1.Secret{}).Data, name)
	}
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, deployment.Generation, f.deployment().Generation)
}

func TestCertificates_NeverRegeneratesLostPair(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	for _, lost := range []client.Object{f.revision(), f.deployment(), f.secret("sa")} {
		env.Change(t, lost, func() { lost.SetFinalizers(nil) })
		require.NoError(t, env.Client.Delete(t.Context(), lost))
	}
	f.reconcile()
	condition := f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "tiger-sa")
	assert.Contains(t, condition.Message, "backup")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	deployments := &appsv1.DeploymentList{}
	require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(f)))
	assert.Empty(t, deployments.Items)
}

func TestCertificates_DoesNotRollOutReplacedCA(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	ca, revision, admin := f.secret("ca"), f.revision(), f.secret("kubeconfig")
	original := ca.DeepCopy().Data
	other := newPair(t, pki.KubernetesCA, testenv.Now)
	env.Change(t, ca, func() { ca.Data = map[string][]byte{pki.CertKey: other.Cert, pki.PrivateKeyKey: other.Key} })
	f.reconcile()
	condition := f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "tiger-ca")
	assert.Contains(t, condition.Message, "delete it")
	assert.Equal(t, revision.Name, f.revision().Name)
	assert.Equal(t, admin.Data, f.secret("kubeconfig").Data)

	require.NoError(t, env.Client.Delete(t.Context(), ca))
	f.reconcile()
	assert.Equal(t, original, f.secret("ca").Data)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestCertificates_RenewalRestartsK0sButNotEtcd(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	server, revision, etcd := f.secret("etcd-server"), f.revision(), f.etcdSet()
	assert.Equal(t, testenv.Now.Add(pki.LeafValidity).UTC(), f.controlPlane.Status.CertificatesExpiryDate.UTC())

	f.step(pki.LeafValidity/2 - time.Hour)
	f.reconcile()
	assert.Equal(t, server.Data, f.secret("etcd-server").Data, "renewal is not due yet")
	assert.Equal(t, revision.Name, f.revision().Name)

	f.step(pki.LeafValidity / 4)
	f.reconcile()
	assert.NotEqual(t, server.Data["server.crt"], f.secret("etcd-server").Data["server.crt"])
	assert.NotEqual(t, server.Data["peer.crt"], f.secret("etcd-server").Data["peer.crt"])
	assert.Equal(t, etcd.Generation, f.etcdSet().Generation)
	assert.NotEqual(t, revision.Data["apiserver-etcd-client.crt"], f.revision().Data["apiserver-etcd-client.crt"])
	f.condition(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
	assert.Less(
		t,
		f.controlPlane.Status.CertificatesExpiryDate.Sub(f.clock.Now()),
		pki.LeafValidity/2,
		"the old pod's certificates are still in use",
	)

	f.runK0s(1)
	f.reconcile()
	f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
	before := f.versions()
	assert.NotContains(t, before, "SecretList/"+revision.Name, "the old revision must be deleted")
	f.reconcile()
	assert.Equal(t, before, f.versions(), "the change must not be repeated")
}

func TestCertificates_RenewedDespiteInvalidSpec(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.change(k0sConfig(`{"spec":{"api":{"externalAddress":"elsewhere.example.org"}}}`))
	f.reconcile()
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	revision, admin := f.revision(), f.secret("kubeconfig")
	for range 4 {
		f.step(100 * 24 * time.Hour)
		f.reconcile()
		f.runK0s(1)
		f.reconcile()
		assert.True(t, f.controlPlane.Status.CertificatesExpiryDate.After(f.clock.Now().Add(100*24*time.Hour)))
	}
	assert.NotEqual(t, admin.Data, f.secret("kubeconfig").Data)
	assert.NotEqual(t, revision.Name, f.revision().Name)
	assert.Equal(t, revision.Data["k0s.yaml"], f.revision().Data["k0s.yaml"])
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestCertificates_StaggersRestartsOfControlPlanes(t *testing.T) {
	t.Parallel()
	first, second := newFixture(t).available(), newFixture(t).available()
	second.reconciler = first.reconciler
	old, waiting := first.revision().Name, second.revision().Name
	first.step(300 * 24 * time.Hour)
	first.reconcile()
	assert.NotEqual(t, old, first.revision().Name)
	second.reconcile()
	result := second.reconcile()
	assert.Equal(t, waiting, second.revision().Name)
	assert.Contains(
		t,
		second.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse).Message,
		"one at a time",
	)

	first.step(result.RequeueAfter)
	second.reconcile()
	assert.NotEqual(t, waiting, second.revision().Name)
}

func TestKubeconfig_RenewedAtHalfItsValidity(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before, deployment := f.secret("kubeconfig"), f.deployment()
	f.step(pki.LeafValidity/2 + time.Hour)
	f.reconcile()
	assert.NotEqual(t, before.Data, f.secret("kubeconfig").Data)
	assert.Equal(t, deployment.Generation, f.deployment().Generation)
}

func TestReconcile_KeepsCredentialsInSecrets(t *testing.T) {
	t.Parallel()
	f := newFixture(t, kine)
	f.dataSource(f.databaseURL())
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	text := string(testenv.YAML(t, env.Scheme, f.deployment(), f.controlPlane))
	assert.NotContains(t, text, "PRIVATE KEY")
	assert.NotContains(t, text, "password")
	maps := &corev1.ConfigMapList{}
	require.NoError(t, env.Client.List(t.Context(), maps, inNamespace(f)))
	assert.Empty(t, maps.Items)
}
