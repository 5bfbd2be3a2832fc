// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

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
