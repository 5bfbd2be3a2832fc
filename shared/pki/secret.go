// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// MissingError reports that the Secret of a pair does not exist or is empty.
type MissingError struct {
	// Secret is the name of the Secret.
	Secret string
}

// Error returns a message for a condition.
func (e *MissingError) Error() string { return "secret " + e.Secret + " is missing" }

// SecretName returns the name of the pair's Secret. The contract defines the name, so it is never truncated.
func (p Purpose) SecretName(cluster string) string { return cluster + "-" + string(p) }

// Load reads and verifies the pairs of a cluster. It returns a *MissingError for a missing pair, and a wrapped
// *InvalidError for an unusable pair.
func Load(
	ctx context.Context, reader client.Reader, cluster client.ObjectKey, now time.Time, purposes ...Purpose,
) (map[Purpose]Pair, error) {
	pairs := make(map[Purpose]Pair, len(purposes))
	for _, purpose := range purposes {
		key, secret := client.ObjectKey{
			Namespace: cluster.Namespace,
			Name:      purpose.SecretName(cluster.Name),
		}, &corev1.Secret{}
		if err := reader.Get(ctx, key, secret); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("getting secret %s: %w", key.Name, err)
		}
		if pairs[purpose] = PairOf(purpose, secret); pairs[purpose].IsZero() {
			return nil, &MissingError{Secret: key.Name}
		}
		if err := Verify(purpose, pairs[purpose], now); err != nil {
			return nil, fmt.Errorf("secret %s: %w", key.Name, err)
		}
	}
	if err := VerifyIssuerName(FrontProxyCA, pairs); err != nil {
		return nil, fmt.Errorf("secret %s: %w", FrontProxyCA.SecretName(cluster.Name), err)
	}
	return pairs, nil
}

// PairOf returns the pair in a Secret, which may be nil. Always read a pair with this function.
//
// It keeps only the certificate that belongs to the key, and ignores the rest of tls.crt and the key ca.crt. k0s cannot
// sign with a bundle. It also trusts the whole file, so every certificate of the CA's issuers would be a valid client.
// For ServiceAccount, it converts a certificate to its public key. [Verify] reports content that it cannot read.
func PairOf(purpose Purpose, secret *corev1.Secret) Pair {
	if secret == nil {
		return Pair{}
	}
	pair := Pair{Cert: secret.Data[CertKey], Key: secret.Data[PrivateKeyKey]}
	switch own := pair.ownCertificate(); {
	case own == nil:
	case purpose.IsCA():
		pair.Cert = encode(typeCertificate, own.Raw)
	default:
		pair.Cert = encode(typePublicKey, own.RawSubjectPublicKeyInfo)
	}
	return pair
}

// TrustBundle returns the certificates that workers trust, from the CA Secret of any control plane provider. Like
// [PairOf], it omits the chain of an intermediate CA. It keeps a bundle of root CAs, which is used during a rotation.
func TrustBundle(secret *corev1.Secret) []byte {
	ca := PairOf(KubernetesCA, secret).Cert
	if own, err := ParseCertificate(ca); err == nil && own.CheckSignatureFrom(own) != nil {
		return ca
	}
	return secret.Data[CertKey]
}

// ownCertificate returns the first certificate that matches the key, otherwise the first certificate, or nil.
func (p Pair) ownCertificate() *x509.Certificate {
	var all []*x509.Certificate
	for block, rest := pem.Decode(p.Cert); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, certificate)
		}
	}
	if len(all) == 0 {
		return nil
	}
	key, err := ParseKey(p.Key)
	for _, certificate := range all {
		if err == nil && keysMatch(key, certificate.PublicKey) {
			return certificate
		}
	}
	return all[0]
}
