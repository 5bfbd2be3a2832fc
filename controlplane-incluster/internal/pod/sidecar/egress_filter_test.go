// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
)

func egressFilter(t *testing.T, rules ...controlplanev1.EgressRule) sidecar.EgressFilter {
	t.Helper()
	encoded, err := json.Marshal(rules)
	require.NoError(t, err)
	var filter sidecar.EgressFilter
	require.NoError(t, json.Unmarshal(encoded, &filter))
	return filter
}

func TestEgressFilter_Allows(t *testing.T) {
	t.Parallel()
	filter := egressFilter(t,
		controlplanev1.EgressRule{CIDR: "0.0.0.0/0", Except: []string{"10.0.0.0/8"}, Ports: []int32{443}},
		controlplanev1.EgressRule{CIDR: "::/0", Except: []string{"fc00::/7"}},
		controlplanev1.EgressRule{CIDR: "127.0.0.1/32", Ports: []int32{21362}},
		controlplanev1.EgressRule{ToNamespace: "audit"})
	for address, want := range map[string]bool{
		"192.0.2.1:443": true, "[2001:db8::1]:80": true, "127.0.0.1:21362": true,
		"192.0.2.1:80": false, "10.0.0.1:443": false, "[::ffff:10.0.0.1]:443": false, "[fd00::1]:443": false,
		"127.0.0.1:443": false, "0.0.0.0:443": false, "[::]:443": false, "[::1]:443": false,
		"169.254.169.254:443": false, "[fe80::1%eth0]:443": false, "[fd00::1%eth0]:443": false,
	} {
		assert.Equal(t, want, filter.Allows("example.org", netip.MustParseAddrPort(address)), address)
	}
	for host, want := range map[string]bool{
		"sink.audit.svc": true, "sink.audit.svc.cluster.local": true,
		"sink.audit.svc.example.org": false, "sink.no-audit.svc": false, "kubernetes.default.svc": false,
	} {
		assert.Equal(t, want, filter.Allows(host, netip.MustParseAddrPort("10.0.0.1:443")), host)
	}
}

func TestEgressFilter_ChecksResolvedAddress(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	for cidr, want := range map[string][]int{
		"0.0.0.0/0": {http.StatusForbidden}, "127.0.0.0/8": {http.StatusOK, http.StatusNotFound},
	} {
		conn, served := net.Pipe()
		filter := egressFilter(t, controlplanev1.EgressRule{CIDR: cidr})
		go filter.Handle(t.Context(), served)
		requests := []string{fmt.Sprint("CONNECT localhost:", server.Listener.Addr().(*net.TCPAddr).Port), "GET /"}
		for i, status := range want {
			_, err := fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", requests[i])
			require.NoError(t, err)
			line, err := bufio.NewReader(conn).ReadString('\n')
			require.NoError(t, err)
			assert.Contains(t, line, fmt.Sprint("HTTP/1.1 ", status), cidr)
		}
		require.NoError(t, conn.Close())
	}
}
