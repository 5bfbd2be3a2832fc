// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// certificatesCurrent lists the certificates that expire soon.
func (in Input) certificatesCurrent() conditions.Result {
	expiring := func(all []certificateExpiry, window time.Duration) []string {
		var names []string
		for _, certificate := range all {
			if certificate.at.Sub(in.State.Now) < window {
				names = append(names, certificate.name)
			}
		}
		return names
	}
	var messages []string
	if names := expiring(in.caExpiries(), expiryWarningPeriod); len(names) > 0 {
		messages = append(messages, "The CAs in these Secrets expire within 90 days: "+strings.Join(names, ", "))
	}
	if names := in.machinesWithOldCA(); len(names) > 0 {
		messages = append(messages, "Machines "+strings.Join(names, ", ")+" were created before a CA was renewed "+
			"and will lose access when the old CA certificate expires; set spec.rollout.after to the current time to replace them")
	}
	window := min(expiryWarningPeriod, in.State.CertificateValidity/4)
	if names := expiring(in.leafExpiries(), window); len(names) > 0 {
		messages = append(messages, "The k0s certificates on Machines "+strings.Join(names, ", ")+" "+
			fmt.Sprintf("expire within %d days", int(window.Hours()/24))+", unless k0s has been restarted. Set "+
			"spec.rollout.before.certificatesExpiryDays, or replace the Machines one at a time with kubectl delete "+
			"machine. If the certificates have already expired, "+restartK0sAdvice)
	}
	switch {
	case len(messages) > 0:
		return conditions.False(controlplanev1.ExpiringReason, strings.Join(messages, ". "))
	case in.Pairs == nil:
		return conditions.Unchanged()
	default:
		return conditions.True(controlplanev1.AvailableReason, "")
	}
}

// certificateExpiry is the display name and expiry time of a certificate.
type certificateExpiry struct {
	name string
	at   time.Time
}

func (in Input) caExpiries() []certificateExpiry {
	var all []certificateExpiry
	for _, purpose := range pki.Purposes() {
		pair, exists := in.Pairs[purpose]
		if !exists || !purpose.IsCA() {
			continue
		}
		if certificate, err := pki.ParseCertificate(
			pair.Cert,
		); err == nil { // The certificate was validated when it was read.
			name := fmt.Sprintf("%s (%s)", purpose.SecretName(in.Cluster.Name), certificate.NotAfter.UTC().Format(time.DateOnly))
			all = append(all, certificateExpiry{name, certificate.NotAfter})
		}
	}
	return all
}

// machinesWithOldCA returns the Machines that were created before a CA was renewed with the same key.
func (in Input) machinesWithOldCA() []string {
	var names []string
	for _, m := range in.machines() {
		if slices.ContainsFunc(slices.Collect(maps.Values(in.Pairs)), func(pair pki.Pair) bool {
			ca, err := pki.ParseCertificate(pair.Cert)
			return err == nil && ca.NotBefore.After(m.Created)
		}) {
			names = append(names, m.Name)
		}
	}
	return names
}

// leafExpiries estimates when the k0s certificates on each Machine expire. k0s renews them on restart, which the
// manager cannot observe. The estimate counts from the Machine's creation or last in-place update, so it can be
// early but never late. k0s does not renew the certificates of an etcd CA whose name it does not recognize.
func (in Input) leafExpiries() []certificateExpiry {
	renewable := pki.VerifyIssuerName(pki.EtcdCA, in.Pairs) == nil
	var all []certificateExpiry
	for _, m := range in.machines() {
		validity := cmp.Or(in.CertificateValidities[m.Name], in.State.CertificateValidity)
		expiry := certificateExpiry{m.Name, records.Machine.Get(m.Object).StartTime(m.Object).Add(validity)}
		if !renewable {
			expiry = certificateExpiry{m.Name + " (restarts do not renew its etcd certificates)", m.Created.Add(validity)}
		}
		all = append(all, expiry)
	}
	return all
}

// earliestExpiry returns when the first certificate in use expires.
func (in Input) earliestExpiry() time.Time {
	var first time.Time
	for _, certificate := range append(in.caExpiries(), in.leafExpiries()...) {
		if first.IsZero() || certificate.at.Before(first) {
			first = certificate.at
		}
	}
	return first
}
