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
	// EgressPort is where the pods of a control plane lend each other their agents.
	EgressPort = 9445

	// egressName is whom they know each other by.
	egressName = "k0smotron-egress"
	// egressPatience is how long a connection waits for an agent. Webhooks have 10 s, unless they say otherwise.
	egressPatience = 8 * time.Second
	// egressPause is the pause between two looks for an agent.
	egressPause = 100 * time.Millisecond
	// peerTime bounds a question to another pod.
	peerTime = time.Second
)

// Places of k0s in the pod.
const (
	konnectivitySocket = "/run/k0s/konnectivity-server/konnectivity-server.sock"
	konnectivityHealth = "localhost:8092"
	// agentsURL answers 200 while the konnectivity server has an agent.
	agentsURL = "http://" + konnectivityHealth + "/readyz"
)

// Egress leads connections of the API server into its cluster, to webhooks and kubelets. They go through the agents of a
// konnectivity server. Each agent connects to one server only, so that of a pod may have none. A connection takes the server
// of this pod when it has an agent, else that of another pod, and else it waits a little: an upgrade fails no webhook.
type Egress struct {
	// Socket is where the konnectivity server of this pod listens.
	Socket string
	// AgentsURL answers 200 while that server has an agent.
	AgentsURL string
	// Peers is a DNS name of all pods of the control plane.
	Peers string
	// Host is the address at which the others reach this pod; empty for all that it has.
	Host string
	// Port is the port of every pod's Egress for the others.
	Port int
	// PKI is the folder with the CA of the cluster. Its key signs the certificate that the pods show each other.
	PKI string
}

// Serve leads connections from the API server of this pod, which come in at the socket, and those of other pods. It ends
// with ctx, which is no error.
func (e Egress) Serve(ctx context.Context, socket string) error {
	config, err := certified(e.PKI, pkix.Name{CommonName: egressName})
	if err != nil {
		return err
	}
	config.ServerName = egressName
	// Every client of the cluster has a certificate of its CA.
	config.VerifyConnection = func(state tls.ConnectionState) error {
		return state.PeerCertificates[0].VerifyHostname(egressName)
	}
	if err := os.Remove(socket); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("removing the socket of an earlier process: %w", err)
	}
	api, err := (&net.ListenConfig{}).Listen(ctx, "unix", socket)
	if err != nil {
		return fmt.Errorf("listening for the API server: %w", err)
	}
	// kube-apiserver runs as a user of its own.
	if err := os.Chmod(socket, 0o666); err != nil { //nolint:gosec // Whoever is in the pod may use it.
		return errors.Join(err, api.Close())
	}
	peers, err := listener.Listen(ctx, net.JoinHostPort(e.Host, strconv.Itoa(e.Port)), maxConnections)
	if err != nil {
		return errors.Join(fmt.Errorf("listening for other pods: %w", err), api.Close())
	}
	context.AfterFunc(ctx, func() { _ = errors.Join(api.Close(), peers.Close()) })
	ended := make(chan error, 2)
	go func() { ended <- accept(api, func(conn net.Conn) { e.fromAPIServer(ctx, conn, config) }) }()
	go func() {
		ended <- accept(peers, func(conn net.Conn) { e.fromPeer(ctx, tls.Server(conn, config), peers) })
	}()
	if err := <-ended; ctx.Err() == nil {
		return fmt.Errorf("accepting connections into the cluster: %w", err)
	}
	return nil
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
	ctx, cancel := context.WithTimeout(ctx, egressPatience)
	defer cancel()
	for {
		server := e.local(ctx)
		if server == nil {
			server = e.another(ctx, config)
		}
		if server != nil {
			join(conn, server)
			return
		}
		select {
		case <-ctx.Done():
			_ = conn.Close()
			return
		case <-time.After(egressPause):
		}
	}
}

// fromPeer lends the agents of this pod, if it has any: one byte says so.
func (e Egress) fromPeer(ctx context.Context, conn *tls.Conn, peers *listener.Listener) {
	handshake, cancel := context.WithTimeout(ctx, 2*peerTime)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		_ = conn.Close()
		return
	}
	peers.Exempt(conn.NetConn())
	server := e.local(ctx)
	if server == nil {
		_ = conn.Close()
		return
	}
	if _, err := conn.Write([]byte{1}); err != nil {
		_ = errors.Join(conn.Close(), server.Close())
		return
	}
	join(conn, server)
}

// local connects to the konnectivity server of this pod; nil when it has no agent.
func (e Egress) local(ctx context.Context) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, peerTime)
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

// another connects to the konnectivity server of another pod; nil when none has an agent.
func (e Egress) another(ctx context.Context, config *tls.Config) net.Conn {
	// A DNS packet that is lost costs the resolver five seconds; who asks for a log does not wait that long.
	lookup, cancel := context.WithTimeout(ctx, peerTime)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(lookup, e.Peers)
	if err != nil {
		return nil
	}
	dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: peerTime}, Config: config}
	for _, address := range addresses {
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(e.Port)))
		if err != nil {
			continue
		}
		_ = conn.SetReadDeadline(clock.RealClock{}.Now().Add(2 * peerTime))
		if _, err := io.ReadFull(conn, make([]byte, 1)); err == nil {
			_ = conn.SetReadDeadline(time.Time{})
			return conn
		}
		_ = conn.Close()
	}
	return nil
}

// join carries bytes both ways until one side ends.
func join(a, b net.Conn) {
	carry := func(to, from net.Conn) {
		// Not spliced: each direction would hold a pipe of 1 MiB, of which the kernel gives a user 64 on the whole node.
		_, _ = io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, 16<<10))
		_ = errors.Join(to.Close(), from.Close())
	}
	go carry(a, b)
	carry(b, a)
}
