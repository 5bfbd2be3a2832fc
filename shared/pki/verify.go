// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// Secret keys, as defined by Cluster API.
const (
	// CertKey contains the certificate or the ServiceAccount public key.
	CertKey = "tls.crt"
	// PrivateKeyKey contains the private key.
	PrivateKeyKey = "tls.key"
)

// InvalidError describes an unusable user-provided pair.
type InvalidError struct {
	// Key is the Secret key with the invalid value.
	Key string
	// Problem describes why the value is invalid.
	Problem string
	// Fix describes how to correct the value.
	Fix string
}

// Error returns a message for a condition. Callers prefix it with the Secret's name.
func (e *InvalidError) Error() string { return fmt.Sprintf("key %s: %s; %s", e.Key, e.Problem, e.Fix) }

// parsedPair is the input of the validations.
type parsedPair struct {
	purpose     Purpose
	now         time.Time
	key         crypto.Signer
	public      crypto.PublicKey
	certificate *x509.Certificate
}

// Verify validates a user-provided pair before k0s starts with it. The error is an [*InvalidError].
func Verify(purpose Purpose, pair Pair, now time.Time) error {
	parsed, invalid := parsePair(purpose, pair, now)
	if invalid != nil {
		return invalid
	}
	for _, validate := range validations(purpose) {
		if invalid := validate(parsed); invalid != nil {
			return invalid
		}
	}
	return nil
}

// validations returns the checks that apply to a purpose.
func validations(purpose Purpose) []func(parsedPair) *InvalidError {
	if purpose.IsCA() {
		return []func(parsedPair) *InvalidError{checkKeySize, checkKeysMatch, checkCanSign, checkUsages, checkValidity}
	}
	return []func(parsedPair) *InvalidError{checkKeySize, checkKeysMatch}
}

// VerifyName checks that a user-provided CA has the common name that k0s expects, or that of the cluster CA. With any
// other name, k0s does not renew the CA's leaf certificates, and they expire after a year. The error is an
// [*InvalidError].
func VerifyName(purpose Purpose, certificate, clusterCA *x509.Certificate) error {
	actual := certificate.Subject.CommonName
	if purpose == KubernetesCA || actual == purpose.CommonName() || actual == clusterCA.Subject.CommonName {
		return nil
	}
	return &InvalidError{
		Key:     CertKey,
		Problem: fmt.Sprintf("the CA is named %q, so k0s would never renew the certificates that it signs", actual),
		Fix:     fmt.Sprintf("supply a CA whose common name is %q or matches the cluster CA", purpose.CommonName()),
	}
}

// VerifyIssuerName applies [VerifyName] to one of a cluster's pairs. [Verify] reports missing and unreadable CAs.
func VerifyIssuerName(purpose Purpose, pairs map[Purpose]Pair) error {
	certificate, clusterCA := pairs[purpose].certificate(), pairs[KubernetesCA].certificate()
	if certificate == nil || clusterCA == nil {
		return nil
	}
	return VerifyName(purpose, certificate, clusterCA)
}

// VerifyRenewal checks that a renewed CA has kept its subject, by which existing certificates name their issuer. It
// accepts pairs without a certificate. The error is an [*InvalidError].
func VerifyRenewal(previous, renewed Pair) error {
	before, after := previous.certificate(), renewed.certificate()
	if before == nil || after == nil || bytes.Equal(before.RawSubject, after.RawSubject) {
		return nil
	}
	return &InvalidError{
		Key: CertKey,
		Problem: fmt.Sprintf("the subject changed from %q to %q, which would invalidate every certificate of this CA",
			before.Subject, after.Subject),
		Fix: "issue the CA again with exactly its original subject",
	}
}

// certificate returns nil if the pair has no readable certificate.
func (p Pair) certificate() *x509.Certificate {
	certificate, _ := ParseCertificate(p.Cert)
	return certificate
}

func parsePair(purpose Purpose, pair Pair, now time.Time) (parsedPair, *InvalidError) {
	key, err := ParseKey(pair.Key)
	if err != nil {
		return parsedPair{}, &InvalidError{
			Key:     PrivateKeyKey,
			Problem: fmt.Sprintf("the private key cannot be read: %v", err),
			Fix:     fixKey,
		}
	}
	parsed := parsedPair{purpose: purpose, now: now, key: key}
	if !purpose.IsCA() {
		return readPublicKey(parsed, pair)
	}
	return readCertificate(parsed, pair)
}

func readPublicKey(parsed parsedPair, pair Pair) (parsedPair, *InvalidError) {
	public, err := ParsePublicKey(pair.Cert)
	if err != nil {
		return parsedPair{}, &InvalidError{
			Key:     CertKey,
			Problem: fmt.Sprintf("the public key cannot be read: %v", err),
			Fix:     "supply the output of openssl pkey -pubout -in " + PrivateKeyKey,
		}
	}
	parsed.public = public
	return parsed, nil
}

func readCertificate(parsed parsedPair, pair Pair) (parsedPair, *InvalidError) {
	certificate, err := ParseCertificate(pair.Cert)
	if err != nil {
		return parsedPair{}, &InvalidError{
			Key:     CertKey,
			Problem: fmt.Sprintf("the certificate cannot be read: %v", err),
			Fix:     "supply the PEM certificate of the CA",
		}
	}
	parsed.certificate, parsed.public = certificate, certificate.PublicKey
	return parsed, nil
}

const (
	// minRSABits and minECBits are the smallest CA key sizes that current TLS libraries accept.
	minRSABits = 2048
	minECBits  = 256

	fixKey = "supply one unencrypted PEM private key: RSA with 2048 bits or more, or ECDSA on P-256 or larger"
)

func checkKeySize(s parsedPair) *InvalidError {
	bits, minimum := 0, 0
	switch key := s.key.(type) {
	case *rsa.PrivateKey:
		bits, minimum = key.N.BitLen(), minRSABits
	case *ecdsa.PrivateKey:
		bits, minimum = key.Curve.Params().BitSize, minECBits
	}
	if bits >= minimum {
		return nil
	}
	return &InvalidError{Key: PrivateKeyKey, Problem: fmt.Sprintf("the private key has only %d bits", bits), Fix: fixKey}
}

func checkKeysMatch(s parsedPair) *InvalidError {
	if keysMatch(s.key, s.public) {
		return nil
	}
	return &InvalidError{
		Key:     CertKey,
		Problem: "the public key does not match the private key in " + PrivateKeyKey,
		Fix:     "supply a matching key pair",
	}
}

func checkCanSign(s parsedPair) *InvalidError {
	if s.certificate.IsCA && (s.certificate.KeyUsage == 0 || s.certificate.KeyUsage&x509.KeyUsageCertSign != 0) {
		return nil
	}
	return &InvalidError{
		Key:     CertKey,
		Problem: fmt.Sprintf("the certificate %q may not sign certificates", s.certificate.Subject.CommonName),
		Fix:     "supply a CA certificate: basic constraint CA:TRUE and key usage keyCertSign",
	}
}

// checkUsages rejects extended key usages that are too narrow, because they also restrict the certificates of a CA.
func checkUsages(s parsedPair) *InvalidError {
	usages := s.certificate.ExtKeyUsage
	servers := s.purpose == FrontProxyCA || slices.Contains(usages, x509.ExtKeyUsageServerAuth)
	if len(usages)+len(s.certificate.UnknownExtKeyUsage) == 0 || slices.Contains(usages, x509.ExtKeyUsageAny) ||
		servers && slices.Contains(usages, x509.ExtKeyUsageClientAuth) {
		return nil
	}
	return &InvalidError{
		Key: CertKey,
		Problem: fmt.Sprintf(
			"the extended key usages of %q exclude TLS servers or clients",
			s.certificate.Subject.CommonName,
		),
		Fix: "supply a CA without extended key usages, or with both serverAuth and clientAuth",
	}
}

func checkValidity(s parsedPair) *InvalidError {
	const fix = "supply a CA that is valid now and for the lifetime of the cluster"
	from, until := s.certificate.NotBefore, s.certificate.NotAfter
	switch {
	case s.now.Before(from):
		return &InvalidError{Key: CertKey, Problem: "the certificate is not valid before " + utc(from), Fix: fix}
	case !s.now.Before(until):
		return &InvalidError{Key: CertKey, Problem: "the certificate expired at " + utc(until), Fix: fix}
	default:
		return nil
	}
}

func utc(t time.Time) string { return t.UTC().Format(time.RFC3339) }
