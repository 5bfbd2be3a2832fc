// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// konnectivity is a fake konnectivity server that writes its name to each connection.
type konnectivity struct {
	socket, url string
	hasAgent    atomic.Bool
	connections atomic.Int32
}

func newKonnectivity(t *testing.T, name string) *konnectivity {
	t.Helper()
	k := &konnectivity{socket: testenv.SocketPath(t)}
	listener, err := net.Listen("unix", k.socket)
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			k.connections.Add(1)
			_, _ = conn.Write([]byte(name))
			_ = conn.Close()
		}
	}()
	health := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !k.hasAgent.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(health.Close)
	k.url = health.URL
	return k
}

func TestEgress_PrefersLocalAgentThenPeersThenWaits(t *testing.T) {
	t.Parallel()
	testenv.RequireLoopbackAliases(t, "127.0.0.2", "127.0.0.3")
	_, dir := newCA(t)
	port := freePort(t, "127.0.0.2")
	start := func(server *konnectivity, host, peer string) string {
		socket := testenv.SocketPath(t)
		egress := sidecar.Egress{
			Socket: server.socket, AgentsURL: server.url, Host: host, Peers: peer, Port: port, PKI: dir,
		}
		go func() { assert.NoError(t, egress.Serve(t.Context(), socket)) }()
		return socket
	}
	older, newer := newKonnectivity(t, "older"), newKonnectivity(t, "newer")
	start(older, "127.0.0.2", "127.0.0.3")
	socket := start(newer, "127.0.0.3", "127.0.0.2")
	reached := func() string {
		var conn net.Conn
		var err error
		require.Eventually(t, func() bool {
			conn, err = net.Dial("unix", socket)
			return err == nil
		}, 10*time.Second, 10*time.Millisecond)
		name, err := io.ReadAll(conn)
		require.NoError(t, err)
		return string(name)
	}

	older.hasAgent.Store(true)
	assert.Equal(t, "older", reached(), "the local pod has no agent yet")
	testenv.Flood(t, net.JoinHostPort("127.0.0.2", strconv.Itoa(port)))
	assert.Equal(t, "older", reached(), "unauthenticated connections do not block peers")
	assert.Less(t, older.connections.Load(), int32(10), "unauthenticated connections do not reach konnectivity")
	newer.hasAgent.Store(true)
	assert.Equal(t, "newer", reached())
	older.hasAgent.Store(false)
	newer.hasAgent.Store(false)
	time.AfterFunc(300*time.Millisecond, func() { newer.hasAgent.Store(true) })
	assert.Equal(t, "newer", reached(), "waits for the agents to come back")
}

func freePort(t *testing.T, host string) int {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	require.NoError(t, err)
	number, err := strconv.Atoi(port)
	require.NoError(t, err)
	return number
}
