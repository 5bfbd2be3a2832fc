// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestServers_LimitUnauthenticatedClients(t *testing.T) {
	installCRD(t, label)
	p, options, webhooks := provider(), localOptions(t), freeAddress(t)
	p.Webhooks, options.WebhookCertDir = true, t.TempDir()
	options.WebhookPort = int(netip.MustParseAddrPort(webhooks).Port())
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(options.WebhookCertDir, "tls.crt"), certificate, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(options.WebhookCertDir, "tls.key"), key, 0o600))
	run(t, p, options, func(_ context.Context, mgr ctrl.Manager) error {
		mgr.GetWebhookServer().Register("/validate", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		return nil
	})
	ready := "http://" + options.HealthAddress + "/readyz"
	eventuallyStatus(t, ready, http.StatusOK)

	for _, address := range []string{options.HealthAddress, options.DiagnosticsAddress, webhooks} {
		testenv.Flood(t, address)
	}
	status, _ := get(t, ready)
	assert.Equal(t, http.StatusOK, status)
	status, _ = get(t, "https://"+options.DiagnosticsAddress+"/metrics")
	assert.Equal(t, http.StatusUnauthorized, status)

	c := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for body, want := range map[string]int{
		`{"a":"` + strings.Repeat("x", 3<<20) + `"}`:  http.StatusOK,
		testenv.YAMLBomb():                            http.StatusBadRequest,
		`{"a":[` + strings.Repeat("0,", 9000) + "0]}": http.StatusBadRequest,
	} {
		response, err := c.Post("https://"+webhooks+"/validate", "application/json", strings.NewReader(body))
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		assert.Equal(t, want, response.StatusCode, body[:10])
	}
}
