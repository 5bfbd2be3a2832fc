// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestMetricsCommand_ServesOnlyMetricsToKnownClients(t *testing.T) {
	t.Parallel()
	ca, pkiDir := newCA(t)
	_, clientDir := newCA(t)
	component := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept") == "redirect" {
			http.Redirect(w, r, "/api", http.StatusFound)
		}
		fmt.Fprint(w, r.URL, r.TLS.PeerCertificates[0].Subject.Organization, r.Header["Impersonate-User"])
	}))
	component.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool()}
	component.TLS.ClientCAs.AppendCertsFromPEM(ca.PEM)
	component.StartTLS()
	t.Cleanup(component.Close)
	address, clients := fmt.Sprint("127.0.0.1:", freePort(t, "127.0.0.1")), filepath.Join(clientDir, "ca.crt")
	go func() {
		assert.NoError(t, sidecar.Run(t.Context(), []string{
			"metrics", "--clients=" + clients, "--pki=" + pkiDir, "--forward=" + address + "=" + component.URL,
		}))
	}()

	load := func(dir string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key"))
		require.NoError(t, err)
		return pair
	}
	connect := func(certificates ...tls.Certificate) *http.Transport {
		return &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: certificates}}
	}
	get := func(transport *http.Transport, path, accept string) string {
		request, _ := http.NewRequest(http.MethodGet, "https://"+address+path, http.NoBody)
		request.Header = http.Header{"Impersonate-User": {"admin"}, "Accept": {accept}}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return "no response"
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return fmt.Sprint(response.StatusCode, " ", string(body))
	}
	known, other := load(clientDir), load(pkiDir)
	prometheus := connect(known)
	require.Eventually(
		t,
		func() bool { return get(prometheus, "/", "") != "no response" },
		time.Minute,
		20*time.Millisecond,
	)

	testenv.Flood(t, address)
	assert.Equal(t, "200 /metrics [system:monitoring] []", get(prometheus, "/metrics?a=b", ""))
	assert.Regexp(t, "^404", get(prometheus, "/debug/pprof/", ""))
	assert.Regexp(t, "^502", get(prometheus, "/metrics", "redirect"))
	assert.Regexp(t, "^401", get(connect(), "/metrics", ""))
	other.Certificate = append(other.Certificate, known.Certificate...)
	assert.Regexp(t, "^401", get(connect(other), "/metrics", ""), "only the first certificate identifies the client")
	other.Certificate = known.Certificate
	assert.Equal(t, "no response", get(connect(other), "/metrics", ""), "the certificate is useless without its key")

	require.NoError(t, os.WriteFile(clients, ca.PEM, 0o600))
	assert.Regexp(t, "^401", get(prometheus, "/metrics", ""), "a revocation applies to open connections")
	require.NoError(t, os.Remove(clients))
	assert.Regexp(t, "^401", get(prometheus, "/metrics", ""))
}
