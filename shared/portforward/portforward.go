// SPDX-License-Identifier: Apache-2.0

// Package portforward connects to the ports of pods through an API server.
package portforward

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"

	"github.com/gorilla/websocket"

	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// This package implements the kubelet's WebSocket protocol for port forwarding. client-go's SPDY client is not used because
// it cannot limit what it reads. The first byte of each message is its channel, and the first message on each channel
// contains only the port number.
const (
	portForwardProtocol = "v4.channel.k8s.io"
	dataChannel         = 0
)

// maxMessage is the size limit of one message in bytes. The kubelet sends 32 KiB at a time.
const maxMessage = 1 << 20

// maxFrame is the size of the write buffer in bytes. A larger message would be fragmented, but the server treats the first
// byte of every frame as a channel.
const maxFrame = 4096

// Dialer connects to pods through an API server that is not trusted.
type Dialer struct {
	// TLS and Header authenticate to the API server.
	TLS    *tls.Config
	Header http.Header
	// Limit is the number of bytes that can be read from one connection.
	Limit int64
}

// Dial connects to a port. target is the URL of the pod's portforward subresource.
func (d Dialer) Dial(ctx context.Context, target url.URL, port string) (net.Conn, error) {
	target.Scheme, target.RawQuery = "wss", url.Values{"ports": {port}}.Encode()
	dialer := websocket.Dialer{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: d.TLS, NetDialContext: d.dialLimited,
		Subprotocols: []string{portForwardProtocol}, HandshakeTimeout: workload.DefaultTimeout, WriteBufferSize: maxFrame,
	}
	socket, response, err := dialer.DialContext(ctx, target.String(), d.Header) //nolint:bodyclose // The dialer closes it.
	if errors.Is(err, websocket.ErrBadHandshake) {
		err = fmt.Errorf("the API server returned status %d", response.StatusCode)
	}
	if err != nil {
		return nil, fmt.Errorf("forwarding port %s of pod %s: %w", port, path.Base(path.Dir(target.Path)), err)
	}
	socket.SetReadLimit(maxMessage)
	return &forwardedConn{Conn: socket.NetConn(), socket: socket, opened: map[byte]bool{}}, nil
}

func (d Dialer) dialLimited(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return limitedConn{Conn: conn, reader: io.LimitReader(conn, d.Limit)}, nil
}

type limitedConn struct {
	net.Conn

	reader io.Reader
}

// Read implements io.Reader.
func (c limitedConn) Read(buffer []byte) (int, error) { return c.reader.Read(buffer) }

type forwardedConn struct {
	net.Conn

	socket *websocket.Conn
	opened map[byte]bool
	unread []byte
}

// Read implements io.Reader.
func (c *forwardedConn) Read(buffer []byte) (int, error) {
	for len(c.unread) == 0 {
		switch _, message, err := c.socket.ReadMessage(); {
		case websocket.IsCloseError(err, websocket.CloseNormalClosure):
			return 0, io.EOF
		case err != nil:
			return 0, err
		case len(message) <= 1:
		case !c.opened[message[0]]:
			c.opened[message[0]] = true
		case message[0] != dataChannel:
			return 0, errors.New(limits.Line(string(message[1:])))
		default:
			c.unread = message[1:]
		}
	}
	n := copy(buffer, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write implements io.Writer.
func (c *forwardedConn) Write(data []byte) (written int, _ error) {
	for chunk := range slices.Chunk(data, maxFrame-1) {
		if err := c.socket.WriteMessage(websocket.BinaryMessage, append([]byte{dataChannel}, chunk...)); err != nil {
			return written, err
		}
		written += len(chunk)
	}
	return written, nil
}
