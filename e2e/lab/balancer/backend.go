// SPDX-License-Identifier: Apache-2.0

package balancer

import (
	"context"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"k8s.io/klog/v2"
)

// toleratedFailures is the number of consecutive failed connection attempts that a healthy backend may have.
const toleratedFailures = 1

// backend is a port on a machine that connections are forwarded to.
type backend struct {
	target netip.AddrPort
	// stop cancels the health checks.
	stop context.CancelFunc

	mu          sync.Mutex
	up, removed bool
	// failures counts consecutive failed connection attempts.
	failures    int
	connections map[*connPair]bool
}

// connPair is a client connection and the corresponding backend connection.
type connPair struct{ client, server net.Conn }

func (pair *connPair) close() {
	_ = pair.client.Close() // The connection may already be closed.
	_ = pair.server.Close()
}

// runHealthChecks dials the backend at the given interval until ctx is canceled.
func (b *backend) runHealthChecks(ctx context.Context, interval time.Duration) {
	for {
		connection, err := b.dial(ctx, interval)
		if err == nil {
			_ = connection.Close()
		}
		if ctx.Err() != nil {
			return
		}
		b.recordResult(err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
	}
}

func (b *backend) dial(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", b.target.String())
}

// recordResult updates the health of the backend with the result of a connection attempt.
func (b *backend) recordResult(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		if b.failures = 0; !b.up && !b.removed {
			b.up = true
			klog.InfoS("Backend is healthy", "target", b.target)
		}
		return
	}
	if b.failures++; b.up && b.failures > toleratedFailures {
		b.up = false
		klog.InfoS("Backend is unreachable", "target", b.target, "connections", len(b.connections), "err", err)
		b.closeConnections()
	}
}

// remove permanently disables the backend and closes its connections.
func (b *backend) remove() {
	b.stop()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.up, b.removed = false, true
	b.closeConnections()
}

// closeConnections must be called with b.mu held.
func (b *backend) closeConnections() {
	for pair := range b.connections {
		pair.close()
	}
}

func (b *backend) isHealthy() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.up
}

func (b *backend) state() Backend {
	b.mu.Lock()
	defer b.mu.Unlock()
	return Backend{Target: b.target, Up: b.up, Connections: len(b.connections)}
}

// proxy copies data in both directions until both sides finish, either side fails, or the backend goes down.
func (b *backend) proxy(client, server net.Conn) {
	pair := &connPair{client: client, server: server}
	if !b.add(pair) {
		pair.close()
		return
	}
	var copies sync.WaitGroup
	copies.Go(func() { pair.copy(server, client) })
	copies.Go(func() { pair.copy(client, server) })
	copies.Wait()
	pair.close()
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.connections, pair)
}

// add tracks a connection pair. It returns false if the backend is no longer healthy.
func (b *backend) add(pair *connPair) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.up {
		return false
	}
	b.connections[pair] = true
	return true
}

// copy forwards data in one direction and then half-closes the destination.
func (pair *connPair) copy(to, from net.Conn) {
	if _, err := io.Copy(to, from); err != nil {
		pair.close()
		return
	}
	if half, ok := to.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // Fails if the peer has already closed the connection.
	}
}
