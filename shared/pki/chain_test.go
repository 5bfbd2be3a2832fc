// SPDX-License-Identifier: Apache-2.0

package pki_test

import (
	"crypto"
	"crypto/elliptic"
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv/issuers"
)

// loadPeer returns a TLS peer with the CA that a controller receives for the Secret data.
func loadPeer(t *testing.T, purpose pki.Purpose, data map[string][]byte) issuers.Peer {
	t.Helper()
	secret := userSecret(purpose, pki.Pair{})
	secret.Data = data
	pairs, err := pki.Load(t.Context(), fake.NewFakeClient(secret), tiger, now, purpose)
	require.NoError(t, err)
	ca, err := pki.ParseCA(pairs[purpose])
	require.NoError(t, err)
	leaf, err := issuer().Issue(ca, pki.EtcdPeer("peer", "localhost"))
	require.NoError(t, err)
	return issuers.Peer{Cert: leaf.Cert, Key: leaf.Key, Trusts: pairs[purpose].Cert}
}

func TestLoad_TrustsIntermediateCAButNotItsIssuers(t *testing.T) {
	t.Parallel()
	company := issuers.Intermediate(t, now)
	for purpose, key := range map[pki.Purpose]crypto.Signer{
		pki.KubernetesCA: rsaKey(t, 2048), pki.EtcdCA: ecKey(t, elliptic.P256()), pki.FrontProxyCA: ecKey(t, elliptic.P521()),
	} {
		ca := company.Issue(t, purpose.CommonName(), key, now.Add(-time.Hour))
		renewed := loadPeer(t, purpose, company.Issue(t, purpose.CommonName(), key, now).SecretData(t))
		sibling := company.Issue(t, "sibling", nil, now).Peer(t, ca.PEM)
		for name, bundle := range map[string][]byte{
			"Appended":  slices.Concat(ca.PEM, ca.Issuers),
			"Prepended": slices.Concat(ca.Issuers, ca.PEM),
			"Commented": slices.Concat([]byte("Bag Attributes\n"), ca.PEM, company.PEM, []byte("# end\n")),
		} {
			data := ca.SecretData(t)
			data[pki.CertKey] = bundle
			own := loadPeer(t, purpose, data)
			assert.Equal(t, ca.PEM, own.Trusts, name)
			require.NoError(t, issuers.Handshake(t, now, own, renewed), name)
			require.ErrorContains(t, issuers.Handshake(t, now, sibling, own), "unknown authority", name)
			require.ErrorContains(t, issuers.Handshake(t, now, own, sibling), "unknown authority", name)
			own.Trusts = bundle
			require.NoError(t, issuers.Handshake(t, now, sibling, own), "the whole bundle would admit the sibling")
		}
	}
}

func TestTrustBundle(t *testing.T) {
	t.Parallel()
	ca := issuers.Intermediate(t, now).Issue(t, "kubernetes", nil, now)
	secret := &corev1.Secret{Data: ca.SecretData(t)}
	assert.Equal(t, ca.PEM, pki.TrustBundle(secret))
	delete(secret.Data, pki.PrivateKeyKey)
	assert.Equal(t, ca.PEM, pki.TrustBundle(secret), "an external CA has no key")
	secret.Data[pki.CertKey] = slices.Concat(newCA(t).PEM, newCA(t).PEM)
	assert.Equal(t, secret.Data[pki.CertKey], pki.TrustBundle(secret), "both roots are needed during a rotation")
}

func TestVerify_ChecksExtendedKeyUsages(t *testing.T) {
	t.Parallel()
	ca := newUserCA(t, ecKey(t, elliptic.P256()))
	ca.template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	require.NoError(t, pki.Verify(pki.FrontProxyCA, ca.pair(t), now))
	require.ErrorContains(t, pki.Verify(pki.KubernetesCA, ca.pair(t), now), "serverAuth")
	ca.template.ExtKeyUsage = append(ca.template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	require.NoError(t, pki.Verify(pki.KubernetesCA, ca.pair(t), now))
}
