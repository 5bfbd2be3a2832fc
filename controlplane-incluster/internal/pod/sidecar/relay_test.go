// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"context"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
)

// The first attempt cannot connect, the second gets no response, and the third is closed by the member. From the third
// attempt on, DNS times out. Only the e2e tests cover a node failure during an established connection.
func TestRelay_RetriesUntilAMemberResponds(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits for network timeouts; run without -short")
	}
	listen := func() net.Listener {
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		return listener
	}
	member, front := listen(), listen()
	const hello = "\x16\x03\x01\x00\x05hello"
	go func() {
		for attempt := 2; ; attempt++ {
			conn, err := member.Accept()
			if err != nil {
				return
			}
			switch attempt {
			case 2:
				_, _ = io.Copy(io.Discard, conn)
			case 3:
			default:
				_, _ = io.CopyN(conn, conn, 1)
				time.Sleep(time.Second) // The handshake timeout must not apply after the first byte.
				_, _ = io.CopyN(conn, conn, int64(len(hello)-1))
			}
			_ = conn.Close()
		}
	}()
	var lookups atomic.Int32
	address := netip.MustParseAddrPort(member.Addr().String())
	relay := &sidecar.Relay{Port: address.Port(), Lookup: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
		switch lookups.Add(1) {
		case 1:
			return []netip.Addr{address.Addr().Next()}, nil
		case 2:
			return []netip.Addr{address.Addr()}, nil
		default:
			<-ctx.Done()
			return nil, ctx.Err()
		}
	}}
	go func() { _ = relay.Serve(t.Context(), front) }()
	for range 2 {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", front.Addr().String())
		require.NoError(t, err)
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err = io.WriteString(conn, hello)
		require.NoError(t, err)
		received, err := io.ReadAll(conn)
		require.NoError(t, err)
		assert.Equal(t, hello, string(received))
		require.NoError(t, conn.Close())
	}
}
