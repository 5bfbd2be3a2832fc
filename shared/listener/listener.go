// SPDX-License-Identifier: Apache-2.0

// Package listener bounds the resources that unauthenticated clients can consume on a TCP port. The sidecars import it,
// so it depends only on the standard library.
package listener

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	headerTimeout  = 10 * time.Second
	requestTimeout = 30 * time.Second
	// idleTimeout exceeds that of Go clients, so the server does not close a connection that a client is about to reuse.
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 16 << 10
)

// HTTPServer returns a server with timeouts and a header size limit. It serves only HTTP/1, so the connection limit
// of a [Listener] also limits concurrent requests.
func HTTPServer(handler http.Handler) *http.Server {
	protocols := &http.Protocols{}
	protocols.SetHTTP1(true)
	return &http.Server{
		Handler: handler, Protocols: protocols, MaxHeaderBytes: maxHeaderBytes, IdleTimeout: idleTimeout,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: requestTimeout, WriteTimeout: requestTimeout,
	}
}

// Listener limits the number of open connections. At the limit it closes the oldest connection of the IP address with
// the most connections. Blocking instead, like netutil.LimitListener, would let one client lock out the kubelet's probes.
type Listener struct {
	net.Listener

	limit int
	mutex sync.Mutex
	// open is ordered from oldest to newest.
	open   []*connection
	counts map[string]int
}

// Listen listens on a TCP address and keeps at most limit connections open.
func Listen(ctx context.Context, address string, limit int) (*Listener, error) {
	inner, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listening on %s: %w", address, err)
	}
	return Limit(inner, limit), nil
}

// Limit keeps at most limit connections of a TCP listener open.
func Limit(inner net.Listener, limit int) *Listener {
	return &Listener{Listener: inner, limit: limit, counts: map[string]int{}}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(inner.RemoteAddr().String())
	accepted := &connection{Conn: inner, listener: l, host: host}
	if excess := l.track(accepted); excess != nil {
		_ = excess.Close()
	}
	return accepted, nil
}

// track records a connection. It returns the connection to close if the limit is exceeded, and nil otherwise.
func (l *Listener) track(accepted *connection) *connection {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.open = append(l.open, accepted)
	l.counts[accepted.host]++
	if len(l.open) <= l.limit {
		return nil
	}
	return slices.MaxFunc(l.open, func(a, b *connection) int { return l.counts[a.host] - l.counts[b.host] })
}

// Exempt stops counting an accepted connection against the limit. Call it after the client has authenticated.
func (l *Listener) Exempt(conn net.Conn) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	i := slices.IndexFunc(l.open, func(c *connection) bool { return c == conn })
	if i < 0 {
		return
	}
	host := l.open[i].host
	l.open = slices.Delete(l.open, i, i+1)
	if l.counts[host]--; l.counts[host] == 0 {
		delete(l.counts, host)
	}
}

type connection struct {
	net.Conn

	listener *Listener
	host     string
}

// Close implements net.Conn.
func (c *connection) Close() error {
	c.listener.Exempt(c)
	return c.Conn.Close()
}
