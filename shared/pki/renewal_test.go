// SPDX-License-Identifier: Apache-2.0

package pki_test

import (
	"crypto/elliptic"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// freshInput returns an input for which no renewal is due.
func freshInput(t testing.TB) pki.RenewalInput {
	t.Helper()
	ca := newCA(t)
	leaf := pki.EtcdServer("etcd.example.com", "10.0.0.1")
	pair, err := issuer().Issue(ca, leaf)
	require.NoError(t, err)
	return pki.RenewalInput{Now: now, CA: ca, Desired: leaf, Current: pair}
}

func TestRenewalOf(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change      func(*testing.T, *pki.RenewalInput)
		reason      string
		wantMessage string
	}{
		"Fresh":         {func(*testing.T, *pki.RenewalInput) {}, "", ""},
		"SANsReordered": {func(_ *testing.T, s *pki.RenewalInput) { slices.Reverse(s.Desired.SANs) }, "", ""},
		"SANsRepeated": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Desired.SANs = append(s.Desired.SANs, "10.0.0.1", "") },
			"",
			"",
		},
		"UsagesReordered": {func(_ *testing.T, s *pki.RenewalInput) {
			s.Desired.Usages = slices.Clone(s.Desired.Usages)
			slices.Reverse(s.Desired.Usages)
		}, "", ""},
		"Missing": {func(_ *testing.T, s *pki.RenewalInput) { s.Current = pki.Pair{} }, "Missing", "does not exist"},
		"NoKey":   {func(_ *testing.T, s *pki.RenewalInput) { s.Current.Key = nil }, "Unreadable", "reading key"},
		"NoCert":  {func(_ *testing.T, s *pki.RenewalInput) { s.Current.Cert = nil }, "Unreadable", "reading certificate"},
		"BrokenCert": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Current.Cert = []byte("text") },
			"Unreadable",
			"no PEM block",
		},
		"OtherKey": {func(t *testing.T, s *pki.RenewalInput) {
			t.Helper()
			s.Current.Key = sec1(t, ecKey(t, elliptic.P256()))
		}, "OtherKey", "do not match"},
		"OtherCA": {func(t *testing.T, s *pki.RenewalInput) {
			t.Helper()
			s.CA = newCA(t)
		}, "OtherIssuer", "not issued by CN=etcd-ca"},
		"OtherName": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Desired.CommonName = "x" },
			"OtherSubject",
			"instead of CN=x",
		},
		"OtherGroup": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Desired.Organization = []string{"g"} },
			"OtherSubject",
			"CN=etcd-server",
		},
		"MoreSANs": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Desired.SANs = append(s.Desired.SANs, "new") },
			"OtherNames",
			"new",
		},
		"FewerSANs": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Desired.SANs = s.Desired.SANs[:1] },
			"OtherNames",
			"instead of [etcd.example.com]",
		},
		"OtherUsages": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Desired.Usages = pki.EtcdClient().Usages },
			"OtherUsages",
			"wrong extended key usages",
		},
		"NotYetDue": {
			func(_ *testing.T, s *pki.RenewalInput) {
				s.Now = now.Add(pki.LeafValidity * 2 / 3).Add(-5 * time.Minute)
			},
			"",
			"",
		},
		"ThirdLeft": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Now = now.Add(pki.LeafValidity*2/3 + time.Minute) },
			"Expiring",
			"2027-11-23T12:00:00Z",
		},
		"Expired": {
			func(_ *testing.T, s *pki.RenewalInput) { s.Now = now.Add(2 * pki.LeafValidity) },
			"Expiring",
			"less than a third",
		},
		"FirstReason": {func(_ *testing.T, s *pki.RenewalInput) {
			s.Now, s.Desired.SANs = now.Add(2*pki.LeafValidity), nil
		}, "OtherNames", "instead of []"},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := freshInput(t)
			test.change(t, &s)
			renewal := pki.RenewalOf(s)
			assert.Equal(t, test.reason, renewal.Reason, renewal.Message)
			assert.Equal(t, test.reason != "", renewal.Due())
			assert.Contains(t, renewal.Message, test.wantMessage)
		})
	}
}

func TestRenewalOf_NotDueAfterRenewal(t *testing.T) {
	t.Parallel()
	s := freshInput(t)
	s.Now = now.Add(pki.LeafValidity)
	require.True(t, pki.RenewalOf(s).Due())
	var err error
	s.Current, err = issuerAt(s.Now).Issue(s.CA, s.Desired)
	require.NoError(t, err)
	assert.False(t, pki.RenewalOf(s).Due())
}

func TestRenewalOf_KeepsCertificateThatExpiresWithCA(t *testing.T) {
	t.Parallel()
	s := freshInput(t)
	last := s.CA.Certificate.NotAfter
	var err error
	s.Current, err = issuerAt(last.Add(-30*24*time.Hour)).Issue(s.CA, s.Desired)
	require.NoError(t, err)
	s.Now = last.Add(-time.Hour)
	assert.False(t, pki.RenewalOf(s).Due())
}

func TestRenewalTime(t *testing.T) {
	t.Parallel()
	s := freshInput(t)
	due := pki.RenewalTime(certificateOf(t, s.Current))
	s.Now = due
	assert.False(t, pki.RenewalOf(s).Due())
	s.Now = due.Add(time.Second)
	assert.Equal(t, "Expiring", pki.RenewalOf(s).Reason)
}
