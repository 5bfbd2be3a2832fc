// SPDX-License-Identifier: Apache-2.0

package pki_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/pki"
)

func TestVerify_AcceptsValidPairs(t *testing.T) {
	key := ecKey(t, elliptic.P256())
	rsa2048 := rsaKey(t, 2048)
	withKey := func(pair pki.Pair, key []byte) pki.Pair { return pki.Pair{Cert: pair.Cert, Key: key} }
	noUsage := newUserCA(t, key)
	noUsage.template.KeyUsage = 0
	cases := map[string]pki.Pair{
		"PKCS8":     newUserCA(t, key).pair(t),
		"SEC1":      withKey(newUserCA(t, key).pair(t), sec1(t, key)),
		"OpenSSLEC": withKey(newUserCA(t, key).pair(t), join(block("EC PARAMETERS", []byte{6, 1, 1}), sec1(t, key))),
		"P384":      newUserCA(t, ecKey(t, elliptic.P384())).pair(t),
		"RSA":       newUserCA(t, rsa2048).pair(t),
		"PKCS1": withKey(
			newUserCA(t, rsa2048).pair(t),
			block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsa2048)),
		),
		"TextAround": withKey(newUserCA(t, key).pair(t), join([]byte("my key\n"), sec1(t, key), []byte("\n\n"))),
		"NoKeyUsage": noUsage.pair(t),
	}
	for name, pair := range cases {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, pki.Verify(pki.KubernetesCA, pair, now))
			_, err := pki.ParseCA(pair)
			require.NoError(t, err)
		})
	}
	for name, pair := range map[string]pki.Pair{
		"RSAServiceAccount": {Cert: publicPEM(t, rsa2048), Key: pkcs8(t, rsa2048)},
		"ECServiceAccount":  {Cert: publicPEM(t, key), Key: sec1(t, key)},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, pki.Verify(pki.ServiceAccount, pair, now))
		})
	}
}

// rejection is an invalid pair and the expected fields of its InvalidError.
type rejection struct {
	pair              pki.Pair
	key, problem, fix string
}

func TestVerify_RejectsInvalidKeys(t *testing.T) {
	good := newUserCA(t, ecKey(t, elliptic.P256())).pair(t)
	weakRSA := newUserCA(t, rsaKey(t, 1024)).pair(t)
	weakEC := newUserCA(t, ecKey(t, elliptic.P224())).pair(t)
	ed := newUserCA(t, edKey(t)).pair(t)
	cases := map[string]rejection{
		"NoKey": {
			pki.Pair{Cert: good.Cert},
			pki.PrivateKeyKey,
			"found no PEM block",
			"supply one unencrypted PEM private key",
		},
		"KeyIsCert": {
			pki.Pair{Cert: good.Cert, Key: good.Cert},
			pki.PrivateKeyKey,
			`type "CERTIFICATE", not a private key`,
			"RSA",
		},
		"KeyIsBroken": {
			pki.Pair{Cert: good.Cert, Key: block("EC PRIVATE KEY", []byte{1})},
			pki.PrivateKeyKey,
			"cannot be read",
			"ECDSA",
		},
		"PKCS8Broken": {
			pki.Pair{Cert: good.Cert, Key: block("PRIVATE KEY", []byte{1})},
			pki.PrivateKeyKey,
			"cannot be read",
			"ECDSA",
		},
		"Encrypted": {
			pki.Pair{Cert: good.Cert, Key: block("ENCRYPTED PRIVATE KEY", []byte{1})},
			pki.PrivateKeyKey,
			"ENCRYPTED",
			"unencrypted",
		},
		"TwoKeys": {
			pki.Pair{Cert: good.Cert, Key: join(good.Key, good.Key)},
			pki.PrivateKeyKey,
			"more than one PEM block",
			"one",
		},
		"WeakRSA":      {weakRSA, pki.PrivateKeyKey, "only 1024 bits", "2048 bits or more"},
		"WeakEC":       {weakEC, pki.PrivateKeyKey, "only 224 bits", "P-256"},
		"Ed25519":      {ed, pki.PrivateKeyKey, "only RSA and ECDSA", "RSA"},
		"EmptyPair":    {pki.Pair{}, pki.PrivateKeyKey, "cannot be read", "supply"},
		"KeyIsGarbage": {pki.Pair{Cert: good.Cert, Key: []byte("-----BEGIN")}, pki.PrivateKeyKey, "no PEM block", "supply"},
	}
	for _, purpose := range []pki.Purpose{pki.EtcdCA, pki.ServiceAccount} {
		for name, test := range cases {
			if purpose == pki.ServiceAccount && test.pair.Cert != nil {
				continue // These cases have a certificate instead of a public key. Private keys are checked the same way.
			}
			t.Run(string(purpose)+name, func(t *testing.T) { requireRejection(t, purpose, test) })
		}
	}
}

func TestVerify_RejectsInvalidCertificates(t *testing.T) {
	t.Parallel()
	key := ecKey(t, elliptic.P256())
	good := newUserCA(t, key).pair(t)
	other := newUserCA(t, ecKey(t, elliptic.P256())).pair(t)
	changed := func(change func(*x509.Certificate)) pki.Pair {
		f := newUserCA(t, key)
		change(&f.template)
		return f.pair(t)
	}
	cases := map[string]rejection{
		"NoCert":    {pki.Pair{Key: good.Key}, pki.CertKey, "found no PEM block", "the PEM certificate"},
		"CertIsKey": {pki.Pair{Cert: good.Key, Key: good.Key}, pki.CertKey, `not "CERTIFICATE"`, "certificate"},
		"CertBroken": {
			pki.Pair{Cert: block("CERTIFICATE", []byte{1}), Key: good.Key},
			pki.CertKey,
			"cannot be read",
			"certificate",
		},
		"Bundle": {
			pki.Pair{Cert: join(good.Cert, other.Cert), Key: good.Key},
			pki.CertKey,
			"more than one PEM block",
			"PEM certificate",
		},
		"OtherKey": {
			pki.Pair{Cert: other.Cert, Key: good.Key},
			pki.CertKey,
			"does not match the private key in tls.key",
			"matching key pair",
		},
		"NotCA": {
			changed(func(c *x509.Certificate) { c.IsCA = false }),
			pki.CertKey,
			"may not sign certificates",
			"CA:TRUE",
		},
		"NotSigning": {
			changed(func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageCRLSign }),
			pki.CertKey,
			"may not sign",
			"keyCertSign",
		},
		"Expired": {
			changed(func(c *x509.Certificate) { c.NotAfter = now }),
			pki.CertKey,
			"expired at 2026-11-23T12:00:00Z",
			"valid now",
		},
		"NotYetValid": {
			changed(func(c *x509.Certificate) { c.NotBefore = now.Add(time.Hour) }),
			pki.CertKey,
			"not valid before 2026-11-23T13:00:00Z",
			"valid now",
		},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireRejection(t, pki.FrontProxyCA, test)
		})
	}
}

func TestVerify_RejectsInvalidServiceAccountKeys(t *testing.T) {
	t.Parallel()
	key, other := ecKey(t, elliptic.P256()), ecKey(t, elliptic.P256())
	cases := map[string]rejection{
		"NoPublicKey": {pki.Pair{Key: sec1(t, key)}, pki.CertKey, "the public key cannot be read", "openssl pkey -pubout"},
		"Certificate": {newUserCA(t, key).pair(t), pki.CertKey, `not "PUBLIC KEY"`, "openssl pkey -pubout"},
		"Broken": {
			pki.Pair{Cert: block("PUBLIC KEY", []byte{1}), Key: sec1(t, key)},
			pki.CertKey,
			"cannot be read",
			"tls.key",
		},
		"OtherKey": {
			pki.Pair{Cert: publicPEM(t, other), Key: sec1(t, key)},
			pki.CertKey,
			"does not match",
			"matching key pair",
		},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireRejection(t, pki.ServiceAccount, test)
		})
	}
}

func requireRejection(t *testing.T, purpose pki.Purpose, want rejection) {
	t.Helper()
	err := pki.Verify(purpose, want.pair, now)
	var invalid *pki.InvalidError
	require.ErrorAs(t, err, &invalid)
	assert.Equal(t, want.key, invalid.Key)
	assert.Contains(t, invalid.Problem, want.problem)
	assert.Contains(t, invalid.Fix, want.fix)
	assert.Equal(t, "key "+invalid.Key+": "+invalid.Problem+"; "+invalid.Fix, err.Error())
}

func TestVerifyName(t *testing.T) {
	t.Parallel()
	named := func(name string) *x509.Certificate {
		f := newUserCA(t, ecKey(t, elliptic.P256()))
		f.template.Subject.CommonName = name
		return certificateOf(t, f.pair(t))
	}
	cases := map[string]struct {
		purpose    pki.Purpose
		name       string
		clusterCA  string
		isAccepted bool
	}{
		"AnyClusterCA":     {pki.KubernetesCA, "corporate", "corporate", true},
		"OwnName":          {pki.EtcdCA, "etcd-ca", "corporate", true},
		"LikeClusterCA":    {pki.EtcdCA, "kubernetes", "kubernetes", true},
		"FrontProxy":       {pki.FrontProxyCA, "kubernetes-front-proxy-ca", "kubernetes", true},
		"KubeadmFront":     {pki.FrontProxyCA, "front-proxy-ca", "kubernetes", false},
		"OtherEtcdName":    {pki.EtcdCA, "kubernetes-etcd", "kubernetes", false},
		"WrongName":        {pki.FrontProxyCA, "etcd-ca", "kubernetes-ca", false},
		"EmptyCommonNames": {pki.EtcdCA, "", "kubernetes", false},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := pki.VerifyName(test.purpose, named(test.name), named(test.clusterCA))
			if test.isAccepted {
				require.NoError(t, err)
				return
			}
			var invalid *pki.InvalidError
			require.ErrorAs(t, err, &invalid)
			assert.Equal(t, pki.CertKey, invalid.Key)
			assert.Contains(t, invalid.Fix, test.purpose.CommonName())
		})
	}
}

func TestParseCA_RejectsInvalidPairs(t *testing.T) {
	t.Parallel()
	good, other := newPair(t, pki.EtcdCA), newPair(t, pki.EtcdCA)
	ca, err := pki.ParseCA(good)
	require.NoError(t, err)
	leaf, err := issuer().Issue(ca, pki.EtcdClient())
	require.NoError(t, err)
	for wantMessage, pair := range map[string]pki.Pair{
		"reading CA certificate":                     {Key: good.Key},
		"reading CA key":                             {Cert: good.Cert},
		"is not a CA":                                leaf,
		"CA certificate and key do not match":        {Cert: good.Cert, Key: other.Key},
		"found a PEM block of type \"EC PRIVATE KEY": {Cert: good.Key, Key: good.Key},
	} {
		_, err := pki.ParseCA(pair)
		require.ErrorContains(t, err, wantMessage)
	}
}

func TestParseKey_RoundTrip(t *testing.T) {
	t.Parallel()
	key := ecKey(t, elliptic.P256())
	for _, written := range [][]byte{sec1(t, key), pkcs8(t, key)} {
		parsed, err := pki.ParseKey(written)
		require.NoError(t, err)
		same, isEC := parsed.(*ecdsa.PrivateKey)
		require.True(t, isEC)
		assert.True(t, key.Equal(same))
	}
}

// FuzzVerify checks that user input never causes a panic, and that an accepted CA can issue certificates.
func FuzzVerify(f *testing.F) {
	pair, accounts := newPair(f, pki.EtcdCA), newPair(f, pki.ServiceAccount)
	f.Add(pair.Cert, pair.Key, true)
	f.Add(accounts.Cert, accounts.Key, false)
	f.Add(pair.Key, pair.Cert, true)
	f.Add([]byte("-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----"), []byte{}, true)
	f.Fuzz(func(t *testing.T, cert, key []byte, isCA bool) {
		pair, purpose := pki.Pair{Cert: cert, Key: key}, pki.ServiceAccount
		if isCA {
			purpose = pki.EtcdCA
		}
		if err := pki.Verify(purpose, pair, now); err != nil {
			var invalid *pki.InvalidError
			require.ErrorAs(t, err, &invalid)
			require.NotEmpty(t, invalid.Key+invalid.Problem+invalid.Fix)
			return
		}
		if isCA {
			ca, err := pki.ParseCA(pair)
			require.NoError(t, err)
			_, err = issuer().Issue(ca, pki.EtcdClient())
			require.NoError(t, err)
		}
	})
}
