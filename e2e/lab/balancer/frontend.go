// SPDX-License-Identifier: Apache-2.0

package balancer

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"k8s.io/klog/v2"
)

// frontend accepts connections on one port of a load balancer and forwards each to a healthy backend.
type frontend struct {
	listener net.Listener
	port     uint16
	interval time.Duration
	// startHealthChecks checks a backend in the background until stop is called.
	startHealthChecks func(b *backend) (stop context.CancelFunc)
	cancel            context.CancelFunc

	mu       sync.Mutex
	backends map[netip.Addr]*backend
	// next is the round-robin counter.
	next int
}

func newFrontend(ctx context.Context, listener net.Listener, port uint16, interval time.Duration) *frontend {
	ctx, cancel := context.WithCancel(ctx)
	f := &frontend{
		listener: listener, port: port, interval: interval, cancel: cancel, backends: map[netip.Addr]*backend{},
	}
	f.startHealthChecks = func(b *backend) context.CancelFunc {
		checkCtx, stop := context.WithCancel(ctx)
		go b.runHealthChecks(checkCtx, interval)
		return stop
	}
	go f.accept(ctx)
	return f
}

// setBackends replaces the backends. Retained backends keep their connections. A new backend receives traffic after its
// first successful health check.
func (f *frontend) setBackends(addresses []netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for address, b := range f.backends {
		if !slices.Contains(addresses, address) {
			delete(f.backends, address)
			b.remove()
		}
	}
	for _, address := range addresses {
		if f.backends[address] == nil {
			b := &backend{target: netip.AddrPortFrom(address, f.port), connections: map[*connPair]bool{}}
			b.stop = f.startHealthChecks(b)
			f.backends[address] = b
		}
	}
}

func (f *frontend) accept(ctx context.Context) {
	for {
		connection, err := f.listener.Accept()
		if isClosed(err) {
			return
		}
		if err != nil {
			klog.ErrorS(err, "Failed to accept connection", "address", f.listener.Addr())
			time.Sleep(f.interval) // Probably out of file descriptors; wait for other connections to close.
			continue
		}
		go f.handle(ctx, connection)
	}
}

// handle proxies a client to the first backend that accepts the connection, or disconnects the client if none does.
func (f *frontend) handle(ctx context.Context, client net.Conn) {
	defer client.Close()
	for _, b := range f.candidates() {
		server, err := b.dial(ctx, f.interval)
		if err != nil {
			b.recordResult(err)
			continue
		}
		b.proxy(client, server)
		return
	}
}

// candidates returns the healthy backends in round-robin order.
func (f *frontend) candidates() []*backend {
	f.mu.Lock()
	defer f.mu.Unlock()
	var up []*backend
	for _, b := range f.sorted() {
		if b.isHealthy() {
			up = append(up, b)
		}
	}
	f.next++
	if len(up) == 0 {
		return nil
	}
	first := f.next % len(up)
	return slices.Concat(up[first:], up[:first])
}

func (f *frontend) sorted() []*backend {
	all := make([]*backend, 0, len(f.backends))
	for _, b := range f.backends {
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b *backend) int { return cmp.Compare(a.target.String(), b.target.String()) })
	return all
}

func (f *frontend) state() []Backend {
	f.mu.Lock()
	defer f.mu.Unlock()
	states := make([]Backend, 0, len(f.backends))
	for _, b := range f.sorted() {
		states = append(states, b.state())
	}
	return states
}

// close stops listening and closes all connections.
func (f *frontend) close() {
	if err := f.listener.Close(); err != nil && !isClosed(err) {
		klog.ErrorS(err, "Failed to close listener", "address", f.listener.Addr())
	}
	f.setBackends(nil)
	f.cancel()
}
