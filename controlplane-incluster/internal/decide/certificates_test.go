// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/issuers"
)

func newPair(t *testing.T, purpose pki.Purpose, now time.Time) pki.Pair {
	t.Helper()
	pair, err := pki.Issuer{Clock: clocktesting.NewFakePassiveClock(now), Random: rand.Reader}.Pair(purpose)
	require.NoError(t, err)
	return pair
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
			s := states.New(t, "")
			s.PairSecrets[tc.purpose] = desired.PairSecret(s.Names(), tc.purpose, tc.pair)
			s.PairSecrets[tc.purpose].Type = corev1.SecretTypeOpaque
			result := s.Advance().Expect(states.False(certificates, tc.want...))
			assert.NotContains(t, result.Condition(certificates).Message, "PRIVATE KEY")
			assert.Nil(t, s.K0s.Deployment, "k0s must not start with an invalid pair")
		})
	}
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	states.Run(t, map[string]states.Case{
		"RenewalIsNotDue": {Change: func(s *states.Snapshot) { s.Wait(pki.LeafValidity/2 - time.Hour) }},
		"KubeconfigIsRenewedAtHalfItsValidity": {
			Change: func(s *states.Snapshot) { s.Wait(pki.LeafValidity/2 + time.Hour) },
			Writes: []string{"update Secret tiger-kubeconfig"},
		},
		"LostPairIsNeverRegenerated": {
			Change:     func(s *states.Snapshot) { s.K0s, s.PairSecrets["sa"] = state.K0s{Pods: s.K0s.Pods}, nil },
			Conditions: []states.Condition{states.False(certificates, "tiger-sa", "backup"), states.False(available)},
		},
	})
}

func TestCertificates_DoesNotRollOutReplacedCA(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	original := s.StoredPair(pki.KubernetesCA)
	s.PairSecrets[pki.KubernetesCA] = desired.PairSecret(s.Names(), pki.KubernetesCA, newPair(t, pki.KubernetesCA, s.Now))
	assert.Empty(t, s.Advance().Expect(states.False(certificates, "tiger-ca", "delete it")).Writes)

	s.PairSecrets[pki.KubernetesCA].DeletionTimestamp = new(metav1.NewTime(s.Now))
	s.Advance().Expect(states.True(available))
	assert.Equal(t, original, s.StoredPair(pki.KubernetesCA))
}

func TestCertificates_RenewalRestartsK0sButNotEtcd(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	server, etcdClient := s.Etcd.ServerSecret.Data, s.K0s.Revision.EtcdClient()
	assert.WithinDuration(t, s.Now.Add(pki.LeafValidity), s.ControlPlane.Status.CertificatesExpiryDate.Time, 0)

	s.Wait(pki.LeafValidity*3/4 - time.Hour)
	result := s.Advance().Expect(states.True(rollingOut))
	renewed := []string{"update Secret tiger-etcd-server", "update Secret tiger-kubeconfig"}
	assert.ElementsMatch(t, slices.Concat(renewed, rollout), result.Writes)
	assert.NotEqual(t, server["server.crt"], s.Etcd.ServerSecret.Data["server.crt"])
	assert.NotEqual(t, server["peer.crt"], s.Etcd.ServerSecret.Data["peer.crt"])
	assert.NotEqual(t, etcdClient.Cert, s.K0s.Revision.EtcdClient().Cert)
	assert.Less(t, result.Status.CertificatesExpiryDate.Sub(s.Now), pki.LeafValidity/2,
		"the old pod's certificates are still in use")

	assert.Equal(t, []string{"delete Secret tiger-k0s-*"}, s.Settle())
	s.Decide().Expect(states.False(rollingOut))
}

func TestCertificates_RenewedDespiteInvalidSpec(t *testing.T) {
	t.Parallel()
	const period = 100 * 24 * time.Hour
	s := states.Available(t, "")
	s.SetSpec(conflictingSpec)
	before, admin := revision(s), s.Kubeconfig
	for range 4 {
		s.Wait(period)
		s.Settle()
		result := s.Decide().Expect(states.False(configuration), states.True(available))
		assert.Greater(t, result.Status.CertificatesExpiryDate.Sub(s.Now), period)
	}
	assert.NotEqual(t, admin, s.Kubeconfig)
	assert.NotEqual(t, before.Name, revision(s).Name)
	assert.Equal(t, before.Data["k0s.yaml"], revision(s).Data["k0s.yaml"])
}

func TestCertificates_HonorConfiguredValidity(t *testing.T) {
	t.Parallel()
	s := states.Available(t, states.Kine+"\nk0sConfig: {spec: {api: {ca: {certificatesExpireAfter: 48h}}}}")
	for range 3 {
		assert.WithinDuration(t, s.Now.Add(48*time.Hour), s.ControlPlane.Status.CertificatesExpiryDate.Time, time.Second)
		s.Wait(27 * time.Hour)
		assert.Empty(t, s.Advance().Writes, "renewal is not due yet")
		s.Wait(5*time.Hour + time.Minute)
		assert.Equal(t, rollout, s.Advance().Writes)
		assert.Equal(t, []string{"delete Secret tiger-k0s-*"}, s.Settle())
	}
}

func TestCertificates_UsesAndRenewsIntermediateCAs(t *testing.T) {
	t.Parallel()
	s := states.New(t, "")
	company, cas := issuers.Intermediate(t, s.Now), map[pki.Purpose]issuers.Certificate{}
	issue := func(purpose pki.Purpose, name string) {
		cas[purpose] = company.Issue(t, name, cas[purpose].Key, s.Now)
		s.PairSecrets[purpose] = desired.PairSecret(s.Names(), purpose, pki.Pair{})
		s.PairSecrets[purpose].Type, s.PairSecrets[purpose].Data = corev1.SecretTypeTLS, cas[purpose].SecretData(t)
	}
	var admins []issuers.Peer
	for range 2 {
		for _, purpose := range pki.Purposes() {
			issue(purpose, purpose.CommonName())
		}
		s.Start().Decide().Expect(states.True(certificates), states.True(available))
		for name, content := range s.K0s.Revision.Files { // Snapshots also contain these files.
			assert.NotContains(t, string(content), string(company.PEM), name)
		}
		assert.Equal(t, cas[pki.FrontProxyCA].PEM, s.K0s.Revision.Pair(pki.FrontProxyCA).Cert)

		admin, err := kubeconfig.Parse(s.Kubeconfig)
		require.NoError(t, err)
		assert.Equal(t, cas[pki.KubernetesCA].PEM, admin.CA)
		admins = append(admins, issuers.Peer{Cert: admin.Client.Cert, Key: admin.Client.Key, Trusts: admin.CA})
		api := cas[pki.KubernetesCA].Issue(t, "api", nil, s.Now).Peer(t, s.K0s.Revision.Files["client-ca.crt"])
		for _, peer := range admins {
			require.NoError(t, issuers.Handshake(t, s.Now, peer, api))
		}
		data, client := s.Etcd.ServerSecret.Data, s.K0s.Revision.EtcdClient()
		etcd := issuers.Peer{Cert: data["server.crt"], Key: data["server.key"], Trusts: data["ca.crt"]}
		trusts := s.K0s.Revision.Pair(pki.EtcdCA).Cert
		require.NoError(
			t,
			issuers.Handshake(t, s.Now, issuers.Peer{Cert: client.Cert, Key: client.Key, Trusts: trusts}, etcd),
		)
		for _, server := range []issuers.Peer{api, etcd} {
			sibling := company.Issue(t, "sibling", nil, s.Now).Peer(t, server.Trusts)
			require.ErrorContains(t, issuers.Handshake(t, s.Now, sibling, server), "unknown authority")
		}
		s.Wait(time.Hour)
	}
	issue(pki.KubernetesCA, "renamed")
	assert.Empty(t, s.Advance().Expect(states.False(certificates, "tiger-ca", "original subject")).Writes)
}
