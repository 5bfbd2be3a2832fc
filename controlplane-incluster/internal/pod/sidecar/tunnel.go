// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/listener"
)

const (
	// handshakeTimeout limits the setup of a connection through the gateway.
	handshakeTimeout = 10 * time.Second
	// These limits keep the tunnel within its memory limit. Its clients are not authenticated.
	maxHandshakes, maxAPIConnections, maxAgentConnections = 512, 3072, 1024
	// evictionsPerLogLine keeps a flood of connections from filling the log.
	evictionsPerLogLine = 1000
	// maxHelloSize is the size of one TLS record.
	maxHelloSize = 16<<10 + 5
)

func tunnelCommand(flags *pflag.FlagSet) func(context.Context) error {
	tunnel := &Tunnel{MaxAPI: maxAPIConnections, MaxKonnectivity: maxAgentConnections}
	listen := flags.String("listen", "", "Listen address for konnectivity agents and node proxies.")
	flags.StringVar(&tunnel.API, "api", "", "Address of the API server in this pod.")
	flags.StringVar(&tunnel.Konnectivity, "konnectivity", "", "Address of the konnectivity server in this pod.")
	flags.StringVar(&tunnel.PKI, "pki", "", "Directory with the cluster CA.")
	flags.StringSliceVar(&tunnel.Names, "names", nil, "DNS names for the serving certificate.")
	return func(ctx context.Context) error {
		ctx, stop := untilPortCloses(ctx, tunnel.API)
		defer stop()
		ctx, stopAgents := untilPortCloses(ctx, konnectivityHealth)
		defer stopAgents()
		incoming, err := listener.Listen(ctx, *listen, maxHandshakes)
		if err != nil {
			return err
		}
		return tunnel.Serve(ctx, incoming)
	}
}

// Tunnel serves the konnectivity host name of a control plane behind a gateway. It unwraps the connections of a
// [NodeProxy] for the API server, and passes all other connections to the konnectivity server unchanged. Sharing the host
// name saves a third route and DNS record.
type Tunnel struct {
	// API and Konnectivity are the addresses of the two servers. Both authenticate their clients.
	API, Konnectivity string
	// MaxAPI and MaxKonnectivity limit the connections to each server. They must be positive.
	MaxAPI, MaxKonnectivity int
	// PKI is the directory with the cluster CA, which signs a certificate for Names.
	PKI   string
	Names []string
}

// Serve forwards the connections of incoming. It returns nil when ctx is canceled.
func (t *Tunnel) Serve(ctx context.Context, incoming *listener.Listener) error {
	config, err := newTLSConfig(t.PKI, pkix.Name{CommonName: "k0smotron-tunnel"}, t.Names...)
	if err != nil {
		return err
	}
	config.ClientAuth, config.NextProtos = tls.NoClientCert, []string{instance.TunnelProtocol}
	context.AfterFunc(ctx, func() { _ = incoming.Close() })
	pools := map[string]*connectionPool{t.API: {limit: t.MaxAPI}, t.Konnectivity: {limit: t.MaxKonnectivity}}
	err = accept(incoming, func(conn net.Conn) {
		connCtx, disconnect := context.WithCancel(ctx)
		defer disconnect()
		context.AfterFunc(connCtx, func() { _ = conn.Close() })
		stream, address := t.route(connCtx, conn, config)
		if stream == nil {
			return
		}
		stream, evictions := pools[address].add(stream, disconnect)
		defer func() { _ = stream.Close() }()
		incoming.Exempt(conn) // The pool limits it from now on.
		if evictions%evictionsPerLogLine == 1 {
			klog.FromContext(ctx).Info("Closing the least used connections at the limit", "server", address, "total", evictions)
		}
		if server, err := (&net.Dialer{Timeout: requestTimeout}).DialContext(connCtx, "tcp", address); err == nil {
			context.AfterFunc(connCtx, func() { _ = server.Close() })
			proxy(stream, server)
		}
	})
	if ctx.Err() == nil {
		return fmt.Errorf("accepting connections from the gateway: %w", err)
	}
	return nil
}

// route returns the stream to forward and its destination. The stream is nil if the handshake fails.
func (t *Tunnel) route(ctx context.Context, conn net.Conn, config *tls.Config) (net.Conn, string) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	hello, replay := peekHello(ctx, conn)
	if hello == nil {
		return nil, ""
	}
	if !slices.Contains(hello.SupportedProtos, instance.TunnelProtocol) {
		return replay, t.Konnectivity
	}
	outer := tls.Server(replay, config)
	if outer.HandshakeContext(ctx) != nil {
		return nil, ""
	}
	return outer, t.API
}

// peekHello returns the ClientHello, or nil if there is none, and a connection from which it can be read again.
func peekHello(ctx context.Context, conn net.Conn) (hello *tls.ClientHelloInfo, replay net.Conn) {
	consumed := &bytes.Buffer{}
	recorder := redirectedConn{conn, io.TeeReader(io.LimitReader(conn, maxHelloSize), consumed), io.Discard}
	abort := func(info *tls.ClientHelloInfo) (*tls.Config, error) {
		hello = info
		return nil, errors.ErrUnsupported
	}
	_ = tls.Server(recorder, &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: abort}).HandshakeContext(ctx)
	return hello, redirectedConn{conn, io.MultiReader(consumed, conn), conn}
}

type redirectedConn struct {
	net.Conn

	in  io.Reader
	out io.Writer
}

func (c redirectedConn) Read(data []byte) (int, error)  { return c.in.Read(data) }
func (c redirectedConn) Write(data []byte) (int, error) { return c.out.Write(data) }
