// SPDX-License-Identifier: Apache-2.0

package kubeconfig

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"time"

	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// RenewalInput is the input of [RenewalOf].
type RenewalInput struct {
	// Now is the time of the decision.
	Now time.Time
	// CA is the cluster CA.
	CA pki.CA
	// Admin is the desired cluster name and server.
	Admin Admin
	// Current is the existing kubeconfig, or empty if there is none.
	Current []byte
}

// Result is the result of [Renew].
type Result struct {
	// Kubeconfig is the desired content of the Secret.
	Kubeconfig []byte
	// Client is its client certificate and key.
	Client pki.Pair
	// Renewal is the reason why Kubeconfig was issued. It is zero if the current kubeconfig was kept.
	Renewal pki.Renewal
	// RenewAt is the time of the next renewal.
	RenewAt time.Time
}

// Renew returns the current kubeconfig, or a new one if [RenewalOf] requires it.
func Renew(issuer pki.Issuer, input RenewalInput) (_ Result, err error) {
	result := Result{Kubeconfig: input.Current, Renewal: RenewalOf(input)}
	if result.Renewal.Due() {
		if result.Kubeconfig, err = Build(issuer, input.CA, input.Admin); err != nil {
			return Result{}, err
		}
	}
	content, err := Parse(result.Kubeconfig)
	if err != nil {
		return Result{}, err
	}
	result.Client = content.Client
	result.RenewAt, err = RenewalTime(content)
	return result, err
}

// RenewalOf decides whether a new kubeconfig must be issued. The current one is kept if it has the desired server,
// trusts the cluster CA, and has a certificate with more than half of its validity left.
func RenewalOf(input RenewalInput) pki.Renewal {
	if len(input.Current) == 0 {
		return pki.Renewal{Reason: pki.RenewalMissing, Message: "the kubeconfig does not exist"}
	}
	content, err := Parse(input.Current)
	if err != nil {
		return pki.Renewal{Reason: "Unreadable", Message: err.Error()}
	}
	switch {
	case content.Server != input.Admin.Server:
		return pki.Renewal{
			Reason:  "OtherServer",
			Message: fmt.Sprintf("the kubeconfig points to %s instead of %s", content.Server, input.Admin.Server),
		}
	case !bytes.Equal(bytes.TrimSpace(content.CA), bytes.TrimSpace(input.CA.PEM)):
		return pki.Renewal{Reason: "OtherCA", Message: "the CA in the kubeconfig is not the cluster CA"}
	case content.Token != "" || content.ServerName != "":
		return pki.Renewal{Reason: "Modified", Message: "a token or a TLS server name was added to the kubeconfig"}
	}
	return certificateRenewal(input, content)
}

// certificateRenewal applies the rules for all leaf certificates and then the earlier renewal time of kubeconfigs. A
// certificate that expires with the CA is kept, because a new one would not be valid for longer.
func certificateRenewal(input RenewalInput, content Content) pki.Renewal {
	signer := ptr.Deref(input.Admin.ClientCA, input.CA)
	leaf := pki.RenewalInput{Now: input.Now, CA: signer, Desired: pki.Admin(), Current: content.Client}
	if renewal := pki.RenewalOf(leaf); renewal.Due() {
		return renewal
	}
	certificate, err := pki.ParseCertificate(content.Client.Cert)
	if err != nil {
		return pki.Renewal{Reason: "Unreadable", Message: err.Error()}
	}
	if input.Now.Before(validityMidpoint(certificate)) || !certificate.NotAfter.Before(input.CA.Certificate.NotAfter) {
		return pki.Renewal{}
	}
	return pki.Renewal{Reason: "Expiring", Message: "less than half of the client certificate's validity remains"}
}

// RenewalTime returns the midpoint of the client certificate's validity, or its expiry time if it expires with the CA.
func RenewalTime(content Content) (time.Time, error) {
	certificate, err := pki.ParseCertificate(content.Client.Cert)
	if err != nil {
		return time.Time{}, fmt.Errorf("reading client certificate of kubeconfig: %w", err)
	}
	ca, err := pki.ParseCertificate(content.CA)
	if err != nil {
		return time.Time{}, fmt.Errorf("reading CA of kubeconfig: %w", err)
	}
	if !certificate.NotAfter.Before(ca.NotAfter) {
		return certificate.NotAfter, nil
	}
	return validityMidpoint(certificate), nil
}

func validityMidpoint(certificate *x509.Certificate) time.Time {
	return certificate.NotAfter.Add(-certificate.NotAfter.Sub(certificate.NotBefore) / 2)
}
