// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// Renewal describes whether and why a certificate must be issued.
type Renewal struct {
	// Reason is the CamelCase name of the failed check. It is empty if no renewal is due.
	Reason string
	// Message explains the reason to the user.
	Message string
}

// RenewalMissing is the reason for a Renewal when no certificate or kubeconfig exists yet.
const RenewalMissing = "Missing"

// Due reports whether a new certificate must be issued.
func (r Renewal) Due() bool { return r.Reason != "" }

// RenewalInput is the input of [RenewalOf].
type RenewalInput struct {
	// Now is the time of the decision.
	Now time.Time
	// CA is the expected issuer.
	CA CA
	// Desired describes the expected certificate.
	Desired Leaf
	// Current is the existing pair, or the zero value if there is none.
	Current Pair
}

// parsedInput adds the parsed current pair to a RenewalInput.
type parsedInput struct {
	RenewalInput
	certificate *x509.Certificate
	key         crypto.Signer
}

// check detects one reason for a renewal.
type check struct {
	reason  string
	applies func(parsedInput) (message string, applies bool)
}

// checks returns the checks, with the most informative reason first.
func checks() []check {
	return []check{
		{"OtherKey", keyMismatch},
		{"OtherIssuer", issuerMismatch},
		{"OtherSubject", subjectMismatch},
		{"OtherNames", sanMismatch},
		{"OtherUsages", usageMismatch},
		{"Expiring", expiring},
	}
}

// RenewalOf decides whether a new leaf certificate must be issued. The first check that fails determines the reason.
func RenewalOf(input RenewalInput) Renewal {
	if input.Current.IsZero() {
		return Renewal{Reason: RenewalMissing, Message: "the certificate does not exist"}
	}
	parsed, err := parseInput(input)
	if err != nil {
		return Renewal{Reason: "Unreadable", Message: err.Error()}
	}
	for _, check := range checks() {
		if message, applies := check.applies(parsed); applies {
			return Renewal{Reason: check.reason, Message: message}
		}
	}
	return Renewal{}
}

func parseInput(input RenewalInput) (parsedInput, error) {
	certificate, err := ParseCertificate(input.Current.Cert)
	if err != nil {
		return parsedInput{}, fmt.Errorf("reading certificate: %w", err)
	}
	key, err := ParseKey(input.Current.Key)
	if err != nil {
		return parsedInput{}, fmt.Errorf("reading key: %w", err)
	}
	return parsedInput{RenewalInput: input, certificate: certificate, key: key}, nil
}

func keyMismatch(in parsedInput) (string, bool) {
	return "certificate and key do not match", !keysMatch(in.key, in.certificate.PublicKey)
}

func issuerMismatch(in parsedInput) (string, bool) {
	err := in.certificate.CheckSignatureFrom(in.CA.Certificate)
	renamed := !slices.Equal(in.certificate.RawIssuer, in.CA.Certificate.RawSubject)
	return fmt.Sprintf("the certificate was not issued by %s", in.CA.Certificate.Subject), err != nil || renamed
}

func subjectMismatch(in parsedInput) (string, bool) {
	actual := in.certificate.Subject
	same := actual.CommonName == in.Desired.CommonName && sameSet(actual.Organization, in.Desired.Organization)
	return fmt.Sprintf("the certificate has subject %s instead of CN=%s", actual, in.Desired.CommonName), !same
}

func sanMismatch(in parsedInput) (string, bool) {
	actual, desired := sansOf(in.certificate), normalizeSANs(in.Desired.SANs)
	return fmt.Sprintf("the certificate has SANs %v instead of %v", actual, desired), !slices.Equal(actual, desired)
}

func usageMismatch(in parsedInput) (string, bool) {
	return "the certificate has the wrong extended key usages", !sameSet(in.certificate.ExtKeyUsage, in.Desired.Usages)
}

// expiring ignores a certificate that expires with its CA, because a new one would not be valid for longer.
func expiring(in parsedInput) (string, bool) {
	return fmt.Sprintf(
			"the certificate expires at %s; less than a third of its validity remains",
			utc(in.certificate.NotAfter),
		),
		in.Now.After(RenewalTime(in.certificate)) &&
			in.certificate.NotAfter.Before(in.CA.Certificate.NotAfter)
}

// RenewalTime returns the time at which a third of the certificate's validity remains.
func RenewalTime(certificate *x509.Certificate) time.Time {
	validity := certificate.NotAfter.Sub(certificate.NotBefore)
	return certificate.NotAfter.Add(-validity / 3)
}

func sameSet[T ~string | ~int](a, b []T) bool {
	left, right := slices.Clone(a), slices.Clone(b)
	slices.Sort(left)
	slices.Sort(right)
	return slices.Equal(left, right)
}
