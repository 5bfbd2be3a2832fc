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
	// memberSilence is how long the node of a member may acknowledge nothing. That is its kernel, however busy etcd is; members
	// give up a leader sooner.
	memberSilence = 2 * time.Second
	// firstAttempt is how long the first attempt to reach a member may take. Each further one gets as much more.
	firstAttempt = 100 * time.Millisecond
	// greetings is how many times as long the answer of etcd may take as that of its kernel.
	greetings = 5
	// lastAttempt ends 12 s after the first where no member takes connections. The API server waits 20 s.
	lastAttempt = 15 * firstAttempt
)

// relayTo stands in this pod for the members of etcd behind a name, if there is one.
func relayTo(ctx context.Context, host string) error {
	if host == "" {
		return nil
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", etcd.ClientPort))
	if err != nil {
		return fmt.Errorf("listening in the place of etcd: %w", err)
	}
	return (&Relay{Host: host, Port: etcd.ClientPort, Lookup: net.DefaultResolver.LookupNetIP}).Serve(ctx, listener)
}

// Relay leads the connections of an API server to the members of etcd, and away from one whose node has gone silent. By itself an
// API server holds on to such a member for 10 to 40 s, and then the Service leads it there again: Kubernetes takes a minute to notice.
// TLS is between the API server and etcd; the relay has no key.
type Relay struct {
	// Host and Port are those of the Service, which takes a member by chance for each connection.
	Host string
	Port uint16
	// Lookup asks DNS.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

	// known is what DNS has said last: one of its servers may have been on that node, too.
	known atomic.Pointer[netip.Addr]
}

// Serve relays all connections of a listener. It ends after ctx, which is no error, with the last of them: an API server that has
// stopped to listen still finishes its requests.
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
		open.Go(func() { r.lead(ctx, conn) })
	}
}

func (r *Relay) lead(ctx context.Context, conn net.Conn) {
	hello, err := firstRecord(conn)
	if err != nil {
		_ = conn.Close() // The API server has changed its mind.
		return
	}
	for patience := firstAttempt; ; patience += firstAttempt {
		next := time.After(patience)
		member, err := r.reach(ctx, patience)
		if err == nil {
			err = greet(conn, member, hello, greetings*patience)
		}
		if err == nil {
			join(conn, member)
			return
		}
		if patience >= lastAttempt || ctx.Err() != nil {
			klog.FromContext(ctx).Info("No member of etcd is reached", "problem", errors.Join(err, conn.Close()).Error())
			return
		}
		<-next
	}
}

// firstRecord reads the record with which a client of TLS begins: RFC 8446, section 5.1.
func firstRecord(conn io.Reader) ([]byte, error) {
	header := make([]byte, 5)
	if _, err := io.ReadFull(conn, header); err != nil {
		return nil, err
	}
	body := make([]byte, binary.BigEndian.Uint16(header[3:]))
	_, err := io.ReadFull(conn, body)
	return slices.Concat(header, body), err
}

// greet hands that record to a member, and the beginning of its answer back. Without one the member is given up: etcd takes
// connections before it serves them. A new member does so for up to 7 s after it is ready, if the entry in which it has told its
// name has reached it in a snapshot: it waits for that entry all the same. An API server would wait with it.
func greet(conn, member net.Conn, hello []byte, patience time.Duration) error {
	answer := make([]byte, 1)
	err := member.SetReadDeadline(clock.RealClock{}.Now().Add(patience))
	if err == nil {
		_, err = member.Write(hello)
	}
	if err == nil {
		_, err = io.ReadFull(member, answer)
	}
	if err != nil {
		return errors.Join(err, member.Close())
	}
	_, _ = conn.Write(answer) // If the API server has gone, so does the connection in a moment.
	return member.SetReadDeadline(time.Time{})
}

// reach connects to a member. DNS gets all the time that it needs only until it has answered once.
func (r *Relay) reach(ctx context.Context, patience time.Duration) (net.Conn, error) {
	lookup, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if r.known.Load() == nil {
		lookup = ctx
	}
	if found, err := r.Lookup(lookup, "ip", r.Host); err == nil {
		r.known.Store(&found[0])
	} else if r.known.Load() == nil {
		return nil, err
	}
	dialer := &net.Dialer{
		Timeout: patience, Control: endInSilence,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: memberSilence, Interval: time.Second},
	}
	return dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(*r.known.Load(), r.Port).String())
}

// endInSilence has the kernel end a connection after memberSilence: TCP_USER_TIMEOUT in tcp(7).
func endInSilence(_, _ string, socket syscall.RawConn) (err error) {
	if runtime.GOOS != "linux" {
		return nil // Only tests run elsewhere.
	}
	const userTimeout = 18
	controlErr := socket.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout, int(memberSilence.Milliseconds()))
	})
	return errors.Join(controlErr, err)
}
