// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"math/big"
	"time"

	"k8s.io/utils/clock"
)

const (
	// CAValidity is the validity period of a generated CA.
	CAValidity = 10 * 365 * 24 * time.Hour
	// LeafValidity is the validity period of a leaf certificate, unless its CA expires sooner.
	LeafValidity = 365 * 24 * time.Hour
	// backdating allows for clock skew between the manager and other machines.
	backdating = 5 * time.Minute
)

// Issuer generates key pairs and certificates. It is stateless.
type Issuer struct {
	// Clock determines the start of the validity period.
	Clock clock.PassiveClock
	// Random is the source of serial numbers, and must be crypto/rand.Reader outside tests. Since Go 1.26, the standard
	// library ignores it for keys and signatures.
	Random io.Reader
}

// Pair generates a self-signed CA with the common name that k0s expects, or the ServiceAccount key pair.
func (i Issuer) Pair(purpose Purpose) (Pair, error) {
	key, keyPEM, err := i.newKey()
	if err != nil {
		return Pair{}, fmt.Errorf("generating pair %s: %w", purpose, err)
	}
	var cert []byte
	if purpose.IsCA() {
		cert, err = i.selfSign(purpose, key)
	} else {
		cert, err = publicKeyPEM(key)
	}
	if err != nil {
		return Pair{}, fmt.Errorf("generating pair %s: %w", purpose, err)
	}
	return Pair{Cert: cert, Key: keyPEM}, nil
}

// Issue generates a key for the leaf and signs its certificate with the CA.
func (i Issuer) Issue(ca CA, leaf Leaf) (Pair, error) {
	key, keyPEM, err := i.newKey()
	if err != nil {
		return Pair{}, fmt.Errorf("issuing certificate %s: %w", leaf.CommonName, err)
	}
	names, addresses := splitSANs(leaf.SANs)
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: leaf.CommonName, Organization: leaf.Organization},
		NotAfter:    earlier(i.Clock.Now().Add(LeafValidity), ca.Certificate.NotAfter),
		DNSNames:    names,
		IPAddresses: addresses,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: leaf.Usages,
	}
	cert, err := i.sign(template, ca.Certificate, key.Public(), ca.key)
	if err != nil {
		return Pair{}, fmt.Errorf("issuing certificate %s: %w", leaf.CommonName, err)
	}
	return Pair{Cert: cert, Key: keyPEM}, nil
}

func (i Issuer) selfSign(purpose Purpose, key crypto.Signer) ([]byte, error) {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: purpose.CommonName()},
		NotAfter:              i.Clock.Now().Add(CAValidity),
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	return i.sign(template, template, key.Public(), key)
}

// sign sets the serial number and start time on template and returns the signed PEM certificate.
func (i Issuer) sign(
	template, parent *x509.Certificate,
	public crypto.PublicKey,
	signer crypto.Signer,
) ([]byte, error) {
	serial, err := i.serialNumber()
	if err != nil {
		return nil, fmt.Errorf("generating serial number: %w", err)
	}
	template.SerialNumber = serial
	template.NotBefore = i.Clock.Now().Add(-backdating).UTC()
	template.NotAfter = template.NotAfter.UTC()
	der, err := x509.CreateCertificate(i.Random, template, parent, public, signer)
	if err != nil {
		return nil, err
	}
	return encode(typeCertificate, der), nil
}

// serialNumber returns a random number with 127 bits of entropy. RFC 5280 requires it to be positive.
func (i Issuer) serialNumber() (*big.Int, error) {
	limit := new(big.Int).Lsh(big.NewInt(1), 127)
	serial, err := rand.Int(i.Random, limit)
	if err != nil {
		return nil, err
	}
	return serial.Add(serial, big.NewInt(1)), nil
}

func (i Issuer) newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), i.Random)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	return key, encode(typeECKey, der), nil
}

func publicKeyPEM(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, err
	}
	return encode(typePublicKey, der), nil
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
