// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/issuers"
)

func TestKeyPairs_UsesAndRenewsIntermediateCAs(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	company, cas := issuers.Intermediate(t, f.clock.Now()), map[pki.Purpose]issuers.Certificate{}
	for _, purpose := range pki.Purposes() {
		cas[purpose] = company.Issue(t, purpose.CommonName(), nil, f.clock.Now())
		env.Create(t, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: purpose.SecretName(f.cluster.Name)},
			Type:       corev1.SecretTypeTLS, Data: cas[purpose].SecretData(t),
		})
	}
	names, ca := f.settled().names(), cas[pki.KubernetesCA]
	secret := get(f, "tiger-ca", &corev1.Secret{})
	assert.Equal(t, ca.SecretData(t), secret.Data)
	assert.Equal(t, contract.ClusterLabels("tiger"), secret.Labels)
	assert.Empty(t, secret.OwnerReferences, "the user's Secret must outlive the cluster")
	join, err := contract.GetJoinInfo(t.Context(), env.Client, f.cluster)
	require.NoError(t, err)
	assert.Equal(t, ca.PEM, join.CA)

	now := f.clock.Now()
	renewed, api := company.Issue(t, "kubernetes-ca", ca.Key, now), ca.Issue(t, "api", nil, now).Peer(t, join.CA)
	env.Change(t, secret, func() { secret.Data = renewed.SecretData(t) })
	f.steps(2)
	f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	admin, err := kubeconfig.Parse(get(f, "tiger-kubeconfig", &corev1.Secret{}).Data[kubeconfig.SecretKey])
	require.NoError(t, err)
	assert.Equal(t, renewed.PEM, admin.CA)
	peer := issuers.Peer{Cert: admin.Client.Cert, Key: admin.Client.Key, Trusts: admin.CA}
	require.NoError(t, issuers.Handshake(t, f.clock.Now(), peer, api))
	require.ErrorContains(t, issuers.Handshake(t, now, cas[pki.EtcdCA].Peer(t, ca.PEM), api), "unknown authority")

	env.Change(t, secret, func() { secret.Data = company.Issue(t, "renamed", ca.Key, now).SecretData(t) })
	f.step()
	assert.Contains(t, f.condition(controlplanev1.CertificatesAvailableCondition).Message, "original subject")
	require.NoError(t, env.Client.Delete(t.Context(), secret))
	f.steps(2)
	secret = get(f, secret.Name, &corev1.Secret{})
	assert.Equal(t, renewed.PEM, secret.Data[pki.CertKey])
	assert.Equal(t, corev1.SecretTypeTLS, secret.Type)
	assert.Equal(t, names, f.names())
}

func TestKeyPairs_AdoptsOnlyOrphanedClusterSecrets(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconcile()
	orphaned, foreign := get(f, "tiger-ca", &corev1.Secret{}), get(f, "tiger-sa", &corev1.Secret{})
	env.Change(t, orphaned, func() { orphaned.OwnerReferences = nil })
	env.Change(t, foreign, func() { foreign.OwnerReferences[0].Kind, foreign.OwnerReferences[0].UID = "Vault", "1" })
	f.reconcile()
	assert.True(t, metav1.IsControlledBy(get(f, orphaned.Name, &corev1.Secret{}), f.cluster))
	assert.Equal(t, foreign.OwnerReferences, get(f, foreign.Name, &corev1.Secret{}).OwnerReferences)
}

func TestKeyPairs_NeverOverwritesConcurrentlyCreatedPair(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	pair, err := f.reconciler.Issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	f.reconciler.Live = racingReader{env.Client, func(name string) {
		if secret := identity.PairSecret(client.ObjectKeyFromObject(f.cluster), pki.KubernetesCA, pair); name == secret.Name {
			require.NoError(t, client.IgnoreAlreadyExists(env.Client.Create(t.Context(), secret)))
		}
	}}
	f.reconcile()
	assert.Equal(t, pair.Key, f.keys()[pki.KubernetesCA][pki.PrivateKeyKey])
	assert.Equal(t, pair.Fingerprint(), identity.Annotated(f.controlPlane).Keys[pki.KubernetesCA])
}

// racingReader calls after with the name of each object that it has read.
type racingReader struct {
	client.Reader

	after func(name string)
}

func (r racingReader) Get(
	ctx context.Context,
	key client.ObjectKey,
	o client.Object,
	options ...client.GetOption,
) error {
	defer r.after(key.Name)
	return r.Reader.Get(ctx, key, o, options...)
}

func TestReconcile_LeavesNewerIdentityAlone(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	recovery := get(f, contract.RecoverySecretName(f.cluster.Name), &corev1.Secret{})
	testenv.Golden(
		t,
		"testdata/recovery-secret.txt",
		fmt.Appendln(nil, recovery.Type, slices.Sorted(maps.Keys(recovery.Data))),
	)
	env.Change(t, recovery, func() { recovery.Data[identity.SecretKey] = []byte(`{"v":2}`) })
	require.NoError(t, env.Client.Delete(t.Context(), recovery))
	f.change(replicas(3))
	f.steps(3)
	_, err := f.reconciler.Finalizer().
		Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(recovery)})
	require.NoError(t, err)
	assert.Equal(t, record.UnreadableReason, f.condition(controlplanev1.AvailableCondition).Reason)
	assert.Equal(t, recovery.Data, get(f, recovery.Name, &corev1.Secret{}).Data)
	assert.Len(t, f.names(), 1)
}
