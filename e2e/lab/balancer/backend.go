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

// tolerated is how many tries in a row may fail before a back end that answered counts as gone.
const toleratedFailures = 1

// backend is one port of one machine.
type backend struct {
	target netip.AddrPort
	// stop ends the tries.
	stop context.CancelFunc

	mu          sync.Mutex
	up, removed bool
	// failures counts those since the last success.
	failures    int
	connections map[*connPair]bool
}

// link is a client and the back end it is connected to.
type connPair struct{ client, server net.Conn }

func (pair *connPair) close() {
	_ = pair.client.Close() // One that is closed already is as it should be.
	_ = pair.server.Close()
}

// watch tries the back end again and again.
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

// note takes down how a try ended.
func (b *backend) recordResult(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		if b.failures = 0; !b.up && !b.removed {
			b.up = true
			klog.InfoS("A back end answers", "target", b.target)
		}
		return
	}
	if b.failures++; b.up && b.failures > toleratedFailures {
		b.up = false
		klog.InfoS("A back end does not answer", "target", b.target, "connections", len(b.connections), "err", err)
		b.closeConnections()
	}
}

// drop ends a back end for good.
func (b *backend) remove() {
	b.stop()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.up, b.removed = false, true
	b.closeConnections()
}

// end ends all connections.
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

// carry passes on what both sides say until both have finished, one has failed, or the back end is gone.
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

// add is false when the back end has gone meanwhile.
func (b *backend) add(pair *connPair) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.up {
		return false
	}
	b.connections[pair] = true
	return true
}

// copy passes on one way, and at its end tells that nothing more will come.
func (pair *connPair) copy(to, from net.Conn) {
	if _, err := io.Copy(to, from); err != nil {
		pair.close()
		return
	}
	if half, ok := to.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // Fails if the other side has closed, too.
	}
}
