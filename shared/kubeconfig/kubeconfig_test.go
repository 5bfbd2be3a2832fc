// SPDX-License-Identifier: Apache-2.0

package kubeconfig_test

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// today is in whole seconds, like the times in certificates.
var today = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func issuerAt(t time.Time) pki.Issuer {
	return pki.Issuer{Clock: clocktesting.NewFakePassiveClock(t), Random: rand.Reader}
}

func clusterCA(t testing.TB) pki.CA {
	t.Helper()
	pair, err := issuerAt(today).Pair(pki.KubernetesCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(pair)
	require.NoError(t, err)
	return ca
}

func demo() kubeconfig.Admin {
	return kubeconfig.Admin{Cluster: "demo", Server: "https://10.211.0.200:6443"}
}

func build(t testing.TB, issuer pki.Issuer, ca pki.CA) []byte {
	t.Helper()
	written, err := kubeconfig.Build(issuer, ca, demo())
	require.NoError(t, err)
	return written
}

func TestBuild(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	config, err := clientcmd.Load(build(t, issuerAt(today), ca))
	require.NoError(t, err)
	require.NoError(t, clientcmd.ConfirmUsable(*config, ""))
	assert.Equal(t, "demo-admin@demo", config.CurrentContext)
	require.Len(t, config.Contexts, 1)
	require.Len(t, config.Clusters, 1)
	require.Len(t, config.AuthInfos, 1)
	assert.Equal(t, "demo", config.Contexts["demo-admin@demo"].Cluster)
	assert.Equal(t, "demo-admin", config.Contexts["demo-admin@demo"].AuthInfo)
	assert.Equal(t, "https://10.211.0.200:6443", config.Clusters["demo"].Server)
	assert.Equal(t, ca.PEM, config.Clusters["demo"].CertificateAuthorityData)
	assert.False(t, config.Clusters["demo"].InsecureSkipTLSVerify)
}

func TestBuild_IssuesAdminCertificate(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	content, err := kubeconfig.Parse(build(t, issuerAt(today), ca))
	require.NoError(t, err)
	certificate, err := pki.ParseCertificate(content.Client.Cert)
	require.NoError(t, err)
	assert.Equal(t, "CN=kubernetes-admin,O=system:masters", certificate.Subject.String())
	assert.Equal(t, today.Add(365*24*time.Hour), certificate.NotAfter)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(ca.PEM))
	_, err = certificate.Verify(x509.VerifyOptions{
		Roots: roots, CurrentTime: today, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	require.NoError(t, err)
}

func TestBuild_ReturnsErrors(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	for _, admin := range []kubeconfig.Admin{{}, {Cluster: "demo"}, {Server: "https://host"}} {
		_, err := kubeconfig.Build(issuerAt(today), ca, admin)
		require.ErrorContains(t, err, "cluster name and server are required")
	}
	broken := issuerAt(today)
	broken.Random = iotest.ErrReader(errors.New("no entropy"))
	_, err := kubeconfig.Build(broken, ca, demo())
	require.ErrorContains(t, err, "building kubeconfig: issuing certificate kubernetes-admin")
}

// edited returns a modified copy of a kubeconfig.
func edited(t testing.TB, written []byte, edit func(*clientcmdapi.Config)) []byte {
	t.Helper()
	config, err := clientcmd.Load(written)
	require.NoError(t, err)
	edit(config)
	again, err := clientcmd.Write(*config)
	require.NoError(t, err)
	return again
}

func TestParse(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	written := build(t, issuerAt(today), ca)
	content, err := kubeconfig.Parse(written)
	require.NoError(t, err)
	assert.Equal(t, demo().Server, content.Server)
	assert.Equal(t, ca.PEM, content.CA)
	_, err = pki.ParseKey(content.Client.Key)
	require.NoError(t, err)

	cases := map[string]struct {
		text    []byte
		wantErr string
	}{
		"Empty":     {nil, `there is no context ""`},
		"NotYAML":   {[]byte("\t"), "reading kubeconfig"},
		"OtherKind": {[]byte("apiVersion: v1\nkind: Pod\n"), "reading kubeconfig"},
		"NoContext": {edited(t, written, func(c *clientcmdapi.Config) { c.CurrentContext = "other" }), `no context "other"`},
		"NoCluster": {
			edited(t, written, func(c *clientcmdapi.Config) { delete(c.Clusters, "demo") }),
			"cluster or user that is missing",
		},
		"NoUser": {
			edited(t, written, func(c *clientcmdapi.Config) { delete(c.AuthInfos, "demo-admin") }),
			"cluster or user that is missing",
		},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			content, err := kubeconfig.Parse(test.text)
			require.ErrorContains(t, err, test.wantErr)
			assert.Zero(t, content)
		})
	}
}

func TestParse_DoesNotQuoteCredentials(t *testing.T) {
	t.Parallel()
	inURL := edited(t, build(t, issuerAt(today), clusterCA(t)), func(c *clientcmdapi.Config) {
		c.Clusters["demo"].Server = "https://user:hunter2@example.com"
	})
	for _, document := range []string{
		"{apiVersion: v1, kind: Config, users: [{name: a, user: {token: hunter2}}, {name: a}]}",
		"token: !!int hunter2", "token: *hunter2", string(inURL),
	} {
		_, err := kubeconfig.Parse([]byte(document))
		require.Error(t, err)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestRenewalOf(t *testing.T) {
	t.Parallel()
	const validity = pki.LeafValidity
	cases := map[string]struct {
		change func(*testing.T, *kubeconfig.RenewalInput)
		reason string
	}{
		"Fresh": {func(*testing.T, *kubeconfig.RenewalInput) {}, ""},
		"BeforeHalfTime": {
			func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Now = today.Add(validity/2 - 5*time.Minute) },
			"",
		},
		"HalfTime":   {func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Now = today.Add(validity / 2) }, "Expiring"},
		"Expired":    {func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Now = today.Add(2 * validity) }, "Expiring"},
		"Missing":    {func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Current = nil }, "Missing"},
		"Unreadable": {func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Current = []byte("{") }, "Unreadable"},
		"NoContext":  {func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Current = []byte("{}") }, "Unreadable"},
		"OtherServer": {
			func(_ *testing.T, s *kubeconfig.RenewalInput) { s.Admin.Server = "https://new:6443" },
			"OtherServer",
		},
		"OtherCA": {func(t *testing.T, s *kubeconfig.RenewalInput) {
			t.Helper()
			s.CA = clusterCA(t)
		}, "OtherCA"},
		"SpaceAroundCA": {func(t *testing.T, s *kubeconfig.RenewalInput) {
			t.Helper()
			s.Current = edited(t, s.Current, func(c *clientcmdapi.Config) {
				c.Clusters["demo"].CertificateAuthorityData = append([]byte("\n"), c.Clusters["demo"].CertificateAuthorityData...)
			})
		}, ""},
		"NoClientCertificate": {func(t *testing.T, s *kubeconfig.RenewalInput) {
			t.Helper()
			s.Current = edited(t, s.Current, func(c *clientcmdapi.Config) {
				c.AuthInfos["demo-admin"] = &clientcmdapi.AuthInfo{}
			})
		}, "Missing"},
		"AddedToken": {func(t *testing.T, s *kubeconfig.RenewalInput) {
			t.Helper()
			s.Current = edited(t, s.Current, func(c *clientcmdapi.Config) { c.AuthInfos["demo-admin"].Token = "a\nb" })
		}, "Modified"},
		"AddedServerName": {func(t *testing.T, s *kubeconfig.RenewalInput) {
			t.Helper()
			s.Current = edited(t, s.Current, func(c *clientcmdapi.Config) { c.Clusters["demo"].TLSServerName = "other" })
		}, "Modified"},
		"OtherIssuer": {func(t *testing.T, s *kubeconfig.RenewalInput) {
			t.Helper()
			other := build(t, issuerAt(today), clusterCA(t))
			s.Current = edited(t, other, func(c *clientcmdapi.Config) { c.Clusters["demo"].CertificateAuthorityData = s.CA.PEM })
		}, "OtherIssuer"},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ca := clusterCA(t)
			input := kubeconfig.RenewalInput{Now: today, CA: ca, Admin: demo(), Current: build(t, issuerAt(today), ca)}
			test.change(t, &input)
			renewal := kubeconfig.RenewalOf(input)
			assert.Equal(t, test.reason, renewal.Reason, renewal.Message)
			assert.Equal(t, test.reason != "", renewal.Due())
			assert.Equal(t, test.reason == "", renewal.Message == "")
			assert.NotContains(t, renewal.Message, "PRIVATE", "messages must not show keys")
		})
	}
}

func TestRenewalOf_NotDueAfterRenewal(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	input := kubeconfig.RenewalInput{
		Now:     today.Add(300 * 24 * time.Hour),
		CA:      ca,
		Admin:   demo(),
		Current: build(t, issuerAt(today), ca),
	}
	require.True(t, kubeconfig.RenewalOf(input).Due())
	input.Current = build(t, issuerAt(input.Now), ca)
	assert.False(t, kubeconfig.RenewalOf(input).Due())
}

func TestRenewalOf_KeepsCertificateThatExpiresWithCA(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	last := ca.Certificate.NotAfter
	current := build(t, issuerAt(last.Add(-30*24*time.Hour)), ca)
	input := kubeconfig.RenewalInput{Now: last.Add(-time.Hour), CA: ca, Admin: demo(), Current: current}
	assert.False(t, kubeconfig.RenewalOf(input).Due())
	content, err := kubeconfig.Parse(current)
	require.NoError(t, err)
	due, err := kubeconfig.RenewalTime(content)
	require.NoError(t, err)
	assert.Equal(t, last, due, "an earlier time would cause a requeue loop")
}

func TestRenewalTime(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	current := build(t, issuerAt(today), ca)
	content, err := kubeconfig.Parse(current)
	require.NoError(t, err)
	due, err := kubeconfig.RenewalTime(content)
	require.NoError(t, err)
	input := kubeconfig.RenewalInput{Now: due, CA: ca, Admin: demo(), Current: current}
	assert.True(t, kubeconfig.RenewalOf(input).Due())
	input.Now = due.Add(-time.Second)
	assert.False(t, kubeconfig.RenewalOf(input).Due())
	_, err = kubeconfig.RenewalTime(kubeconfig.Content{})
	require.ErrorContains(t, err, "client certificate")
	_, err = kubeconfig.RenewalTime(kubeconfig.Content{Client: content.Client})
	require.ErrorContains(t, err, "reading CA")
}

func TestRenew_IssuesOnceUntilRenewAt(t *testing.T) {
	t.Parallel()
	ca := clusterCA(t)
	renew := func(now time.Time, current []byte) kubeconfig.Result {
		result, err := kubeconfig.Renew(
			issuerAt(now),
			kubeconfig.RenewalInput{Now: now, CA: ca, Admin: demo(), Current: current},
		)
		require.NoError(t, err)
		return result
	}
	first := renew(today, nil)
	assert.Equal(t, pki.RenewalMissing, first.Renewal.Reason)
	first.Renewal = pki.Renewal{}
	assert.Equal(t, first, renew(first.RenewAt.Add(-time.Second), first.Kubeconfig))
	second := renew(first.RenewAt, first.Kubeconfig)
	assert.Equal(t, "Expiring", second.Renewal.Reason)
	assert.NotEqual(t, first.Client, second.Client)
	assert.Equal(t, "Unreadable", renew(today, []byte("x")).Renewal.Reason)
}
