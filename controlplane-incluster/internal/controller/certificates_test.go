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

// supply is a user who makes a pair before the cluster comes up. The Secret is as openssl and kubectl make it: without
// our label and of another type.
func (w *world) supply(purpose pki.Purpose, pair pki.Pair) *corev1.Secret {
	w.t.Helper()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: w.cluster.Name + "-" + string(purpose)},
		Type:       corev1.SecretTypeOpaque,
		Data:       map[string][]byte{pki.CertKey: pair.Cert, pki.PrivateKeyKey: pair.Key},
	}
	env.Create(w.t, secret)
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

func TestCertificatesAreCreatedOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.reconcile()
	before := map[string]string{}
	for _, purpose := range pki.Purposes() {
		secret := w.secret(string(purpose))
		before[secret.Name] = secret.ResourceVersion
		assert.Equal(t, clusterv1.ClusterSecretType, secret.Type)
		assert.Equal(t, w.cluster.Name, secret.Labels[clusterv1.ClusterNameLabel])
		assert.True(t, metav1.IsControlledBy(secret, w.controlPlane))
		assert.NoError(
			t,
			pki.Verify(purpose, pki.Pair{Cert: secret.Data["tls.crt"], Key: secret.Data["tls.key"]}, w.clock.Now()),
		)
	}
	w.step(9 * 365 * 24 * time.Hour)
	w.reconcile()
	for name, version := range before {
		assert.Equal(t, version, get(w, name, &corev1.Secret{}).ResourceVersion, name)
	}
}

func TestSuppliedCertificatesAreUsed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	supplied := w.supply(pki.KubernetesCA, newPair(t, pki.KubernetesCA, testenv.Now))
	w.reconcile()
	w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)

	live := w.secret("ca")
	assert.Equal(t, supplied.Data, live.Data)
	assert.Equal(t, supplied.Type, live.Type)
	assert.Empty(t, live.OwnerReferences, "it stays the user's: deleting the cluster leaves it alone")
	assert.Equal(t, w.cluster.Name, live.Labels[clusterv1.ClusterNameLabel], "so that its changes are seen")
}

func TestSuppliedCertificatesAreChecked(t *testing.T) {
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
		"Nonsense": {pki.EtcdCA, pki.Pair{Cert: []byte("a"), Key: []byte("b")}, []string{"tiger-etcd", "tls.key"}},
		"FrontProxyOfAnotherName": {
			pki.FrontProxyCA, newPair(t, pki.EtcdCA, testenv.Now),
			[]string{"tiger-proxy", "never renew", "kubernetes-front-proxy-ca"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.supply(tc.purpose, tc.pair)
			w.reconcile()
			w.giveAddress()
			w.reconcile()
			condition := w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
			for _, word := range tc.want {
				assert.Contains(t, condition.Message, word)
			}
			assert.NotContains(t, condition.Message, "PRIVATE KEY")
			deployments := &appsv1.DeploymentList{}
			require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(w)))
			assert.Empty(t, deployments.Items, "k0s is not started with it")
		})
	}
}

// TestLostPairsComeBack: a Secret that is deleted is made again from what runs, and nothing is restarted.
func TestLostPairsComeBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	deployment, before := w.deployment(), map[string]map[string][]byte{}
	for _, purpose := range pki.Purposes() {
		secret := w.secret(string(purpose))
		before[secret.Name] = secret.Data
		require.NoError(t, env.Client.Delete(t.Context(), secret))
	}
	w.reconcile()
	for name, data := range before {
		assert.Equal(t, data, get(w, name, &corev1.Secret{}).Data, name)
	}
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, deployment.Generation, w.deployment().Generation)
}

// TestPairsAreNeverMadeAnew: when what runs is lost, too, as in a restore that forgot the Secrets, somebody has to bring the
// pair back.
func TestPairsAreNeverMadeAnew(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	for _, lost := range []client.Object{w.revision(), w.deployment(), w.secret("sa")} {
		require.NoError(t, env.Client.Delete(t.Context(), lost))
	}
	w.reconcile()
	condition := w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "tiger-sa")
	assert.Contains(t, condition.Message, "backup")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	deployments := &appsv1.DeploymentList{}
	require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(w)))
	assert.Empty(t, deployments.Items)
}

// TestAnotherCAIsNotRolledOut: a Secret that gets another key changes nothing that runs. Doing what the message says puts
// the right one back.
func TestAnotherCAIsNotRolledOut(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	ca, revision, admin := w.secret("ca"), w.revision(), w.secret("kubeconfig")
	right := ca.DeepCopy().Data
	other := newPair(t, pki.KubernetesCA, testenv.Now)
	env.Change(t, ca, func() { ca.Data = map[string][]byte{pki.CertKey: other.Cert, pki.PrivateKeyKey: other.Key} })
	w.reconcile()
	told := w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "tiger-ca")
	assert.Contains(t, told.Message, "delete it")
	assert.Equal(t, revision.Name, w.revision().Name)
	assert.Equal(t, admin.Data, w.secret("kubeconfig").Data)

	require.NoError(t, env.Client.Delete(t.Context(), ca))
	w.reconcile()
	assert.Equal(t, right, w.secret("ca").Data)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestCertificatesAreRenewed when a third of their life is left: etcd reads them again by itself, k0s gets a new revision,
// because it issues its own at a start.
func TestCertificatesAreRenewed(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	server, revision, etcd := w.secret("etcd-server"), w.revision(), w.etcdSet()
	assert.Equal(t, testenv.Now.Add(pki.LeafValidity).UTC(), w.controlPlane.Status.CertificatesExpiryDate.UTC())

	w.step(pki.LeafValidity/2 - time.Hour)
	w.reconcile()
	assert.Equal(t, server.Data, w.secret("etcd-server").Data, "too early")
	assert.Equal(t, revision.Name, w.revision().Name)

	w.step(pki.LeafValidity / 4)
	w.reconcile()
	assert.NotEqual(t, server.Data["server.crt"], w.secret("etcd-server").Data["server.crt"])
	assert.NotEqual(t, server.Data["peer.crt"], w.secret("etcd-server").Data["peer.crt"])
	assert.Equal(t, etcd.Generation, w.etcdSet().Generation)
	assert.NotEqual(t, revision.Data["apiserver-etcd-client.crt"], w.revision().Data["apiserver-etcd-client.crt"])
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
	assert.Less(t, w.controlPlane.Status.CertificatesExpiryDate.Sub(w.clock.Now()), pki.LeafValidity/2, "what serves counts")

	w.runK0s(1)
	w.reconcile()
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
	before := w.versions()
	assert.NotContains(t, before, "SecretList/"+revision.Name, "nobody runs it any more")
	w.reconcile()
	assert.Equal(t, before, w.versions(), "once")
}

// TestRenewalNeedsNoGoodSpec: a value that is refused for a year must not end in expired certificates.
func TestRenewalNeedsNoGoodSpec(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.change(k0sConfig(`{"spec":{"api":{"externalAddress":"elsewhere.example.org"}}}`))
	w.reconcile()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	revision, admin := w.revision(), w.secret("kubeconfig")
	for range 4 {
		w.step(100 * 24 * time.Hour)
		w.reconcile()
		w.runK0s(1)
		w.reconcile()
		assert.True(t, w.controlPlane.Status.CertificatesExpiryDate.After(w.clock.Now().Add(100*24*time.Hour)))
	}
	assert.NotEqual(t, admin.Data, w.secret("kubeconfig").Data)
	assert.NotEqual(t, revision.Name, w.revision().Name)
	assert.Equal(t, revision.Data["k0s.yaml"], w.revision().Data["k0s.yaml"])
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestRenewalsTakeTurns: a manager that comes back after months does not restart its whole fleet at once.
func TestRenewalsTakeTurns(t *testing.T) {
	t.Parallel()
	first, second := newWorld(t).available(), newWorld(t).available()
	second.reconciler = first.reconciler
	old, waiting := first.revision().Name, second.revision().Name
	first.step(300 * 24 * time.Hour)
	first.reconcile()
	assert.NotEqual(t, old, first.revision().Name)
	second.reconcile()
	result := second.reconcile()
	assert.Equal(t, waiting, second.revision().Name)
	assert.Contains(t, second.is(controlplanev1.RollingOutCondition, metav1.ConditionFalse).Message, "one after the other")

	first.step(result.RequeueAfter)
	second.reconcile()
	assert.NotEqual(t, waiting, second.revision().Name)
}

// TestKubeconfigIsRenewed: at half of its life, without any restart.
func TestKubeconfigIsRenewed(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before, deployment := w.secret("kubeconfig"), w.deployment()
	w.step(pki.LeafValidity/2 + time.Hour)
	w.reconcile()
	assert.NotEqual(t, before.Data, w.secret("kubeconfig").Data)
	assert.Equal(t, deployment.Generation, w.deployment().Generation)
}

// TestNoSecretsWhereManyRead: annotations, arguments and environments hold no keys and no passwords.
func TestNoSecretsWhereManyRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kine)
	w.dataSource(w.source())
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	text := string(testenv.YAML(t, env.Scheme, w.deployment(), w.controlPlane))
	assert.NotContains(t, text, "PRIVATE KEY")
	assert.NotContains(t, text, "password")
	maps := &corev1.ConfigMapList{}
	require.NoError(t, env.Client.List(t.Context(), maps, inNamespace(w)))
	assert.Empty(t, maps.Items)
}
