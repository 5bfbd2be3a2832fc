// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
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
type facts struct {
	RenewalInput
	certificate *x509.Certificate
	key         crypto.Signer
}

// check detects one reason for a renewal.
type check struct {
	reason  string
	applies func(facts) (message string, applies bool)
}

// checks returns the checks, with the most informative reason first.
func checks() []check {
	return []check{
		{"OtherKey", otherKey},
		{"OtherIssuer", otherIssuer},
		{"OtherSubject", otherSubject},
		{"OtherNames", otherNames},
		{"OtherUsages", otherUsages},
		{"Expiring", expiring},
	}
}

// RenewalOf decides whether a new leaf certificate must be issued. The first check that fails determines the reason.
func RenewalOf(standing RenewalInput) Renewal {
	if standing.Current.IsZero() {
		return Renewal{Reason: RenewalMissing, Message: "the certificate does not exist"}
	}
	read, err := readFacts(standing)
	if err != nil {
		return Renewal{Reason: "Unreadable", Message: err.Error()}
	}
	for _, check := range checks() {
		if message, applies := check.applies(read); applies {
			return Renewal{Reason: check.reason, Message: message}
		}
	}
	return Renewal{}
}

func readFacts(standing RenewalInput) (facts, error) {
	certificate, err := ParseCertificate(standing.Current.Cert)
	if err != nil {
		return facts{}, fmt.Errorf("reading certificate: %w", err)
	}
	key, err := ParseKey(standing.Current.Key)
	if err != nil {
		return facts{}, fmt.Errorf("reading key: %w", err)
	}
	return facts{RenewalInput: standing, certificate: certificate, key: key}, nil
}

func otherKey(f facts) (string, bool) {
	return "certificate and key do not match", !belongs(f.key, f.certificate.PublicKey)
}

func otherIssuer(f facts) (string, bool) {
	err := f.certificate.CheckSignatureFrom(f.CA.Certificate)
	return fmt.Sprintf("the certificate was not issued by %s", f.CA.Certificate.Subject), err != nil
}

func otherSubject(f facts) (string, bool) {
	is := f.certificate.Subject
	same := is.CommonName == f.Desired.CommonName && sameSet(is.Organization, f.Desired.Organization)
	return fmt.Sprintf("the certificate has subject %s instead of CN=%s", is, f.Desired.CommonName), !same
}

func otherNames(f facts) (string, bool) {
	is, wanted := sansOf(f.certificate), sorted(f.Desired.SANs)
	return fmt.Sprintf("the certificate has SANs [%s] instead of [%s]", strings.Join(is, " "), strings.Join(wanted, " ")),
		!slices.Equal(is, wanted)
}

func otherUsages(f facts) (string, bool) {
	return "the certificate has the wrong extended key usages", !sameSet(f.certificate.ExtKeyUsage, f.Desired.Usages)
}

// expiring ignores a certificate that expires with its CA, because a new one would not be valid for longer.
func expiring(f facts) (string, bool) {
	return fmt.Sprintf(
			"the certificate expires at %s; less than a third of its validity remains",
			utc(f.certificate.NotAfter),
		),
		f.Now.After(RenewalTime(f.certificate)) &&
			f.certificate.NotAfter.Before(f.CA.Certificate.NotAfter)
}

// RenewalTime returns the time at which a third of the certificate's validity remains.
func RenewalTime(certificate *x509.Certificate) time.Time {
	life := certificate.NotAfter.Sub(certificate.NotBefore)
	return certificate.NotAfter.Add(-life / 3)
}

func sameSet[T ~string | ~int](a, b []T) bool {
	left, right := slices.Clone(a), slices.Clone(b)
	slices.Sort(left)
	slices.Sort(right)
	return slices.Equal(left, right)
}
