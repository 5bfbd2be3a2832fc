// SPDX-License-Identifier: Apache-2.0

package prober_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/shared/listener"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const connectionLimit = 8

// pod is a real tunnel in front of two servers that respond with their name, the protocol and the client's name.
type pod struct {
	ca          []byte
	config      *tls.Config
	api, tunnel string
}

func startPod(t *testing.T) pod {
	t.Helper()
	issuer, dir := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}, t.TempDir()
	pair, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crt"), pair.Cert, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.key"), pair.Key, 0o600))
	ca, err := pki.ParseCA(pair)
	require.NoError(t, err)
	leaf, err := issuer.Issue(ca, pki.EtcdPeer("alice", "kubernetes.default.svc", instance.PodSAN("1")))
	require.NoError(t, err)
	certificate, err := tls.X509KeyPair(leaf.Cert, leaf.Key)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pair.Cert)
	config := &tls.Config{
		Certificates: []tls.Certificate{certificate}, RootCAs: pool, ClientCAs: pool,
		ClientAuth: tls.VerifyClientCertIfGiven, ServerName: "kubernetes.default.svc",
	}
	named := func(name string) string {
		return serve(t, config, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintln(w, name, r.Proto, r.TLS.PeerCertificates[0].Subject.CommonName)
		})
	}
	tunnel := &sidecar.Tunnel{
		API: named("api"), Konnectivity: named("konnectivity"), PKI: dir, Names: []string{"localhost", instance.PodSAN("1")},
		MaxAPI: connectionLimit, MaxKonnectivity: connectionLimit,
	}
	incoming, address := listen(t)
	go func() { assert.NoError(t, tunnel.Serve(t.Context(), incoming)) }()
	return pod{ca: pair.Cert, config: config, api: tunnel.API, tunnel: address}
}

func listen(t *testing.T) (*listener.Listener, string) {
	t.Helper()
	incoming, err := listener.Listen(t.Context(), "127.0.0.1:0", 4)
	require.NoError(t, err)
	return incoming, strings.Replace(incoming.Addr().String(), "127.0.0.1", "localhost", 1)
}

func serve(t *testing.T, config *tls.Config, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.TLS, server.EnableHTTP2 = config, true
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestRoute_Diagnose(t *testing.T) {
	t.Parallel()
	own, other := startPod(t), startPod(t)
	terminating := serve(t, nil, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) })
	strict := serve(t, &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, io.EOF },
	}, nil)
	for name, tc := range map[string]struct {
		address, pod string
		tunnel       bool
		want         string
	}{
		"API":            {own.api, "1", false, ""},
		"Tunnel":         {own.tunnel, "1", true, ""},
		"WrongPort":      {own.api, "1", true, controlplanev1.RouteMissingReason},
		"DefaultBackend": {serve(t, nil, http.NotFound), "1", false, controlplanev1.RouteMissingReason},
		"UnknownName":    {strict, "1", false, controlplanev1.RouteMissingReason},
		"OtherAPI":       {other.api, "1", false, controlplanev1.RouteToOtherClusterReason},
		"OtherTunnel":    {other.tunnel, "1", true, controlplanev1.RouteToOtherClusterReason},
		"Copy":           {own.tunnel, "2", true, controlplanev1.RouteToOtherClusterReason},
		"Terminated":     {terminating, "1", false, controlplanev1.TLSTerminatedReason},
		"Down":           {"127.0.0.1:1", "1", false, controlplanev1.EndpointUnreachableReason},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		route := prober.Route{Address: tc.address, Tunnel: tc.tunnel, CA: own.ca, Pods: []string{tc.pod}}
		assert.Equal(t, tc.want, route.Diagnose(ctx).Reason, name)
		cancel()
	}
}

func TestTunnel_KeepsTLSEndToEnd(t *testing.T) {
	t.Parallel()
	own := startPod(t)
	nodeProxy := func(ca []byte) string {
		incoming, address := listen(t)
		go func() { assert.NoError(t, sidecar.NodeProxy{Gateway: own.tunnel, CA: ca}.Serve(t.Context(), incoming)) }()
		return address
	}
	for range 10 { // Idle connections must not lock out other clients.
		idle, err := net.Dial("tcp", own.tunnel)
		require.NoError(t, err)
		t.Cleanup(func() { _ = idle.Close() })
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: own.config, ForceAttemptHTTP2: true}}
	get := func(address string) string {
		response, err := client.Get("https://" + address)
		if err != nil {
			return ""
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return string(body)
	}
	assert.Equal(t, "api HTTP/2.0 alice\n", get(nodeProxy(own.ca)))
	assert.Equal(t, "konnectivity HTTP/2.0 alice\n", get(own.tunnel))
	assert.Empty(t, get(nodeProxy(startPod(t).ca)), "the proxy must not connect pods to another cluster")
}

func TestTunnel_EvictsIdleClientsAtLimit(t *testing.T) {
	t.Parallel()
	own := startPod(t)
	connect := func() net.Conn {
		conn, err := tls.Dial("tcp", own.tunnel, own.config)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	request := func(conn net.Conn) error {
		fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		_, err := conn.Read(make([]byte, 1024))
		return err
	}
	active, idle := connect(), make([]net.Conn, 3*connectionLimit)
	require.NoError(t, request(active))
	for i := range idle {
		idle[i] = connect()
	}
	assert.NoError(t, request(connect()))
	assert.NoError(t, request(active))
	assert.LessOrEqual(
		t,
		len(slices.DeleteFunc(idle, func(conn net.Conn) bool { return request(conn) != nil })),
		connectionLimit,
	)
}
