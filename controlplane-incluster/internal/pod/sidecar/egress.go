// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/listener"
)

const (
	// EgressPort is the port on which a k0s pod accepts egress connections from its peers.
	EgressPort = 9445

	// egressName is the name in the certificates that peers present to each other.
	egressName = "k0smotron-egress"
	// agentTimeout is how long a connection waits for an agent. It is below the default webhook timeout of 10 seconds.
	agentTimeout = 8 * time.Second
	// pollInterval is the interval between checks for an agent or a listener.
	pollInterval = 100 * time.Millisecond
	// peerTimeout limits a request to another pod.
	peerTimeout = time.Second
)

// Addresses of the konnectivity server that k0s runs.
const (
	konnectivitySocket = "/run/k0s/konnectivity-server/konnectivity-server.sock"
	konnectivityHealth = "localhost:8092"
	// agentsURL returns 200 while the konnectivity server has an agent.
	agentsURL = "http://" + konnectivityHealth + "/readyz"
)

// Egress proxies connections from the API server to webhooks and kubelets through konnectivity. Each agent connects to only
// one konnectivity server, so the local server may have none. Egress uses the local server if it has an agent, then tries
// the other pods, and otherwise waits briefly. This keeps webhooks working during a rollout.
type Egress struct {
	// Socket is where the konnectivity server of this pod listens.
	Socket string
	// AgentsURL returns 200 while that server has an agent.
	AgentsURL string
	// Peers is a DNS name that resolves to all k0s pods of the control plane.
	Peers string
	// Host is the address to listen on for peers. Empty means all addresses.
	Host string
	// Port is the port on which every pod listens for peers.
	Port int
	// PKI is the directory with the cluster CA, which signs the peer certificates.
	PKI string
}

// Serve proxies connections from the local API server, accepted on socket, and from peers. It returns nil when ctx is
// canceled.
func (e Egress) Serve(ctx context.Context, socket string) error {
	config, err := newTLSConfig(e.PKI, pkix.Name{CommonName: egressName})
	if err != nil {
		return err
	}
	config.ServerName = egressName
	// Check the name as well, because every client of the cluster has a certificate from this CA.
	config.VerifyConnection = func(state tls.ConnectionState) error {
		return state.PeerCertificates[0].VerifyHostname(egressName)
	}
	api, err := listenForAPIServer(ctx, socket)
	if err != nil {
		return err
	}
	peers, err := listener.Listen(ctx, net.JoinHostPort(e.Host, strconv.Itoa(e.Port)), maxConnections)
	if err != nil {
		return errors.Join(fmt.Errorf("listening for other pods: %w", err), api.Close())
	}
	context.AfterFunc(ctx, func() { _ = errors.Join(api.Close(), peers.Close()) })
	done := make(chan error, 2)
	go func() { done <- accept(api, func(conn net.Conn) { e.fromAPIServer(ctx, conn, config) }) }()
	go func() {
		done <- accept(peers, func(conn net.Conn) { e.fromPeer(ctx, tls.Server(conn, config), peers) })
	}()
	if err := <-done; ctx.Err() == nil {
		return fmt.Errorf("accepting connections into the cluster: %w", err)
	}
	return nil
}

func listenForAPIServer(ctx context.Context, socket string) (net.Listener, error) {
	if err := os.Remove(socket); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("removing the socket of an earlier process: %w", err)
	}
	api, err := (&net.ListenConfig{}).Listen(ctx, "unix", socket)
	if err != nil {
		return nil, fmt.Errorf("listening for the API server: %w", err)
	}
	// kube-apiserver runs as a different user.
	if err := os.Chmod(socket, 0o666); err != nil { //nolint:gosec // The socket is visible only inside the pod.
		return nil, errors.Join(err, api.Close())
	}
	return api, nil
}

func accept(incoming net.Listener, handle func(net.Conn)) error {
	for {
		conn, err := incoming.Accept()
		if err != nil {
			return err
		}
		go handle(conn)
	}
}

func (e Egress) fromAPIServer(ctx context.Context, conn net.Conn, config *tls.Config) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	for {
		server := e.dialLocal(ctx)
		if server == nil {
			server = e.dialPeer(ctx, config)
		}
		if server != nil {
			proxy(conn, server)
			return
		}
		select {
		case <-ctx.Done():
			_ = conn.Close()
			return
		case <-time.After(pollInterval):
		}
	}
}

// fromPeer connects a peer to the local konnectivity server if it has an agent, and confirms that by sending one byte.
func (e Egress) fromPeer(ctx context.Context, conn *tls.Conn, peers *listener.Listener) {
	handshake, cancel := context.WithTimeout(ctx, 2*peerTimeout)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		_ = conn.Close()
		return
	}
	peers.Exempt(conn.NetConn())
	server := e.dialLocal(ctx)
	if server == nil {
		_ = conn.Close()
		return
	}
	if _, err := conn.Write([]byte{1}); err != nil {
		_ = errors.Join(conn.Close(), server.Close())
		return
	}
	proxy(conn, server)
}

// dialLocal connects to the local konnectivity server. It returns nil if the server has no agent.
func (e Egress) dialLocal(ctx context.Context) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, e.AgentsURL, http.NoBody)
	if err != nil {
		return nil
	}
	response, err := (&http.Client{}).Do(request)
	if err != nil {
		return nil
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", e.Socket)
	if err != nil {
		return nil
	}
	return conn
}

// dialPeer connects to the konnectivity server of another pod. It returns nil if no peer has an agent.
func (e Egress) dialPeer(ctx context.Context, config *tls.Config) net.Conn {
	// Without a timeout, a lost DNS packet would stall the request for five seconds.
	lookup, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(lookup, e.Peers)
	if err != nil {
		return nil
	}
	dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: peerTimeout}, Config: config}
	for _, address := range addresses {
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(e.Port)))
		if err != nil {
			continue
		}
		_ = conn.SetReadDeadline(clock.RealClock{}.Now().Add(2 * peerTimeout))
		if _, err := io.ReadFull(conn, make([]byte, 1)); err == nil {
			_ = conn.SetReadDeadline(time.Time{})
			return conn
		}
		_ = conn.Close()
	}
	return nil
}

// proxy copies data in both directions until either connection closes.
func proxy(a, b net.Conn) {
	forward := func(to, from net.Conn) {
		// The wrappers prevent splice(2), which uses a 1 MiB pipe per direction. The kernel allows 64 of them per user.
		_, _ = io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, 16<<10))
		_ = errors.Join(to.Close(), from.Close())
	}
	go forward(a, b)
	forward(b, a)
}
