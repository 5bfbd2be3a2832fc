// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
)

// Derive returns a self-signed CA whose key depends only on the key of ca and on name, so it never needs to be stored.
// It has the validity period of ca. Neither CA accepts certificates that the other one has issued.
func (ca CA) Derive(name string) (CA, error) {
	key, err := ca.deriveKey(name)
	if err != nil {
		return CA{}, fmt.Errorf("deriving the key of CA %s: %w", name, err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, SerialNumber: big.NewInt(1),
		NotBefore: ca.Certificate.NotBefore, NotAfter: ca.Certificate.NotAfter,
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true,
	}
	// Without a random source, the signature is deterministic (RFC 6979).
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return CA{}, fmt.Errorf("signing CA %s: %w", name, err)
	}
	derived := CA{PEM: encode(typeCertificate, der), key: key}
	derived.Certificate, err = ParseCertificate(derived.PEM)
	return derived, err
}

func (ca CA) deriveKey(name string) (*ecdsa.PrivateKey, error) {
	secret, err := x509.MarshalPKCS8PrivateKey(ca.key)
	if err != nil {
		return nil, err
	}
	scalar, err := hkdf.Key(sha256.New, secret, nil, name, sha256.Size)
	if err != nil {
		return nil, err
	}
	scalar[0] &= 0x7f // Keeps the scalar below the order of the curve.
	return ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar)
}
