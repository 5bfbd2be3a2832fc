// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/gorilla/websocket"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// This file implements the kubelet's WebSocket protocol for port forwarding. client-go's SPDY client is not used because
// it cannot limit what it reads. The first byte of each message is its channel, and the first message on each channel
// contains only the port number.
const (
	portForwardProtocol = "v4.channel.k8s.io"
	dataChannel         = 0
)

// DialPod connects to a port of a pod through the host's API server. At most 1 MiB can be read from the connection.
func (h *Host) DialPod(ctx context.Context, pod client.ObjectKey, port string) (net.Conn, error) {
	target := h.podURL(pod, "portforward", url.Values{"ports": {port}})
	target.Scheme = "wss"
	dialer := websocket.Dialer{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: h.tls, NetDialContext: dialLimited,
		Subprotocols: []string{portForwardProtocol}, HandshakeTimeout: workload.DefaultTimeout,
	}
	socket, response, err := dialer.DialContext(ctx, target.String(), h.header) //nolint:bodyclose // The dialer closes it.
	if errors.Is(err, websocket.ErrBadHandshake) {
		err = fmt.Errorf("the host cluster returned status %d", response.StatusCode)
	}
	if err != nil {
		return nil, fmt.Errorf("forwarding port %s of pod %s: %w", port, pod.Name, err)
	}
	return &forwardedConn{Conn: socket.NetConn(), socket: socket, opened: map[byte]bool{}}, nil
}

func dialLimited(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return limitedConn{Conn: conn, reader: io.LimitReader(conn, maxStreamSize)}, nil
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
func (c *forwardedConn) Write(data []byte) (int, error) {
	if err := c.socket.WriteMessage(websocket.BinaryMessage, append([]byte{dataChannel}, data...)); err != nil {
		return 0, err
	}
	return len(data), nil
}
