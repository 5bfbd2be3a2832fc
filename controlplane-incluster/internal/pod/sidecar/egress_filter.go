// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	filterDialTimeout = 10 * time.Second
	maxConnectRequest = 4 << 10
)

var errNotAllowed = errors.New("destination is not in spec.isolation.allowedEgress")

// EgressRule is an item of spec.isolation.allowedEgress.
type EgressRule struct {
	CIDR        netip.Prefix   `json:"cidr"`
	Except      []netip.Prefix `json:"except"`
	ToNamespace string         `json:"toNamespace"`
	Ports       []uint16       `json:"ports"`
}

// EgressFilter is an HTTP CONNECT proxy that restricts the URLs that the API server can call. Unlike a NetworkPolicy, it
// works with every CNI and also covers the pod's loopback interface.
type EgressFilter []EgressRule

// filterEgress serves the rules, given as JSON, until ctx is canceled. It does nothing if rules is empty.
func filterEgress(ctx context.Context, socket, rules string) error {
	if rules == "" {
		return nil
	}
	var filter EgressFilter
	if err := json.Unmarshal([]byte(rules), &filter); err != nil {
		return fmt.Errorf("parsing --allowed-egress: %w", err)
	}
	incoming, err := listenForAPIServer(ctx, socket)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = incoming.Close() })
	if err := accept(incoming, func(conn net.Conn) { filter.Handle(ctx, conn) }); ctx.Err() == nil {
		return fmt.Errorf("accepting connections to webhooks: %w", err)
	}
	return nil
}

// Handle serves one CONNECT request and closes conn. The API server includes the status text in its own error.
func (f EgressFilter) Handle(ctx context.Context, conn net.Conn) {
	defer func() { _ = conn.Close() }()
	request, err := http.ReadRequest(bufio.NewReader(io.LimitReader(conn, maxConnectRequest)))
	if err != nil || request.Method != http.MethodConnect {
		return
	}
	// Check each resolved address immediately before connecting, so that DNS rebinding has no effect.
	dialer := net.Dialer{Timeout: filterDialTimeout, Control: func(_, resolved string, _ syscall.RawConn) error {
		if address, err := netip.ParseAddrPort(resolved); err != nil || !f.Allows(request.URL.Hostname(), address) {
			return errNotAllowed
		}
		return nil
	}}
	target, err := dialer.DialContext(ctx, "tcp", request.URL.Host)
	// Report unknown names like forbidden ones, so that a tenant cannot discover the management cluster's Services.
	_, unresolved := errors.AsType[*net.DNSError](err)
	switch {
	case unresolved || errors.Is(err, errNotAllowed):
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 403 %v or cannot be resolved\r\n\r\n", errNotAllowed)
	case err != nil:
		_, _ = io.WriteString(conn, "HTTP/1.1 502 destination is unreachable\r\n\r\n")
	default:
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n") // If this fails, proxy closes both connections.
		proxy(conn, target)
	}
}

// Allows reports whether a rule allows the address to which host resolved.
func (f EgressFilter) Allows(host string, address netip.AddrPort) bool {
	return slices.ContainsFunc(f, func(rule EgressRule) bool {
		return (len(rule.Ports) == 0 || slices.Contains(rule.Ports, address.Port())) &&
			rule.matches(host, address.Addr().Unmap())
	})
}

func (r EgressRule) matches(host string, ip netip.Addr) bool {
	// A wide range such as 0.0.0.0/0 does not include this pod or a metadata service. Linux routes 0.0.0.0 to loopback.
	if ip.IsUnspecified() || isLocal(ip) && !isLocal(r.CIDR.Addr()) {
		return false
	}
	if r.ToNamespace != "" {
		return strings.HasSuffix(strings.TrimSuffix(host, ".cluster.local"), "."+r.ToNamespace+".svc")
	}
	return r.CIDR.Contains(ip) && !slices.ContainsFunc(r.Except, func(p netip.Prefix) bool { return p.Contains(ip) })
}

func isLocal(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsLinkLocalUnicast() }
