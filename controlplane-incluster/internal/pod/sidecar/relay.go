// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

const (
	// ackTimeout is how long a member's node may leave TCP segments unacknowledged. The kernel acknowledges them even if
	// etcd is busy, and etcd's own election timeout is shorter.
	ackTimeout = 2 * time.Second
	// initialDialTimeout is the timeout of the first connection attempt, and the increment for each retry.
	initialDialTimeout = 100 * time.Millisecond
	// handshakeFactor is the timeout for etcd's first TLS response, as a multiple of the dial timeout.
	handshakeFactor = 5
	// maxDialTimeout stops the retries after 12 seconds in total. The API server waits 20 seconds.
	maxDialTimeout = 15 * initialDialTimeout
)

// relayTo relays the local etcd client port to host. It does nothing if host is empty.
func relayTo(ctx context.Context, host string) error {
	if host == "" {
		return nil
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", etcd.ClientPort))
	if err != nil {
		return fmt.Errorf("listening on the etcd relay port: %w", err)
	}
	return (&Relay{Host: host, Port: etcd.ClientPort, Lookup: net.DefaultResolver.LookupNetIP}).Serve(ctx, listener)
}

// Relay proxies API server connections to etcd and fails over quickly when a member's node becomes unreachable. Without
// it, the API server keeps a dead connection for 10 to 40 seconds, and the Service may route it to the same member for a
// minute. The relay does not terminate TLS.
type Relay struct {
	// Host and Port identify the etcd Service, which picks a random member for each connection.
	Host string
	Port uint16
	// Lookup resolves Host.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

	// lastAddress caches the last DNS result, because a DNS server may be on the failed node as well.
	lastAddress atomic.Pointer[netip.Addr]
}

// Serve relays connections from listener. After ctx is canceled, it waits for open connections to close and returns nil,
// so that a terminating API server can finish its requests.
func (r *Relay) Serve(ctx context.Context, listener net.Listener) error {
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	var open sync.WaitGroup
	for {
		conn, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			open.Wait()
			return nil
		case err != nil:
			return fmt.Errorf("accepting connections to etcd: %w", err)
		}
		open.Go(func() { r.relay(ctx, conn) })
	}
}

func (r *Relay) relay(ctx context.Context, conn net.Conn) {
	hello, err := firstRecord(conn)
	if err != nil {
		_ = conn.Close() // The API server closed the connection.
		return
	}
	for timeout := initialDialTimeout; ; timeout += initialDialTimeout {
		next := time.After(timeout)
		member, err := r.dial(ctx, timeout)
		if err == nil {
			err = forwardHello(conn, member, hello, handshakeFactor*timeout)
		}
		if err == nil {
			proxy(conn, member)
			return
		}
		if timeout >= maxDialTimeout || ctx.Err() != nil {
			klog.FromContext(ctx).Info("Failed to reach any etcd member", "err", errors.Join(err, conn.Close()).Error())
			return
		}
		<-next
	}
}

// firstRecord reads the client's first TLS record (RFC 8446, section 5.1).
func firstRecord(conn io.Reader) ([]byte, error) {
	header := make([]byte, 5)
	if _, err := io.ReadFull(conn, header); err != nil {
		return nil, err
	}
	body := make([]byte, binary.BigEndian.Uint16(header[3:]))
	_, err := io.ReadFull(conn, body)
	return slices.Concat(header, body), err
}

// forwardHello sends the ClientHello to a member and relays the first byte of the response. It fails on a timeout, because
// etcd accepts connections before it serves them. A new member can stall like this for 7 seconds after becoming ready, if
// it received the Raft entry that publishes its name as part of a snapshot.
func forwardHello(conn, member net.Conn, hello []byte, timeout time.Duration) error {
	response := make([]byte, 1)
	err := member.SetReadDeadline(clock.RealClock{}.Now().Add(timeout))
	if err == nil {
		_, err = member.Write(hello)
	}
	if err == nil {
		_, err = io.ReadFull(member, response)
	}
	if err != nil {
		return errors.Join(err, member.Close())
	}
	_, _ = conn.Write(response) // If this fails, proxy closes both connections.
	return member.SetReadDeadline(time.Time{})
}

// dial connects to a member. The timeout also applies to the DNS lookup once a cached address is available.
func (r *Relay) dial(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	lookup, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if r.lastAddress.Load() == nil {
		lookup = ctx
	}
	if found, err := r.Lookup(lookup, "ip", r.Host); err == nil {
		r.lastAddress.Store(&found[0])
	} else if r.lastAddress.Load() == nil {
		return nil, err
	}
	dialer := &net.Dialer{
		Timeout: timeout, Control: setUserTimeout,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: ackTimeout, Interval: time.Second},
	}
	return dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(*r.lastAddress.Load(), r.Port).String())
}

// setUserTimeout sets TCP_USER_TIMEOUT to ackTimeout; see tcp(7).
func setUserTimeout(_, _ string, socket syscall.RawConn) (err error) {
	if runtime.GOOS != "linux" {
		return nil // Only tests run on other systems.
	}
	const userTimeout = 18
	controlErr := socket.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout, int(ackTimeout.Milliseconds()))
	})
	return errors.Join(controlErr, err)
}
