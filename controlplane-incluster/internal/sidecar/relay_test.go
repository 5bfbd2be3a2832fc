// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"context"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
)

// The first attempt leads to a member that is gone, and later DNS does not answer. What a silent node does to a connection that
// exists, only the lab can show.
func TestRelay(t *testing.T) {
	t.Parallel()
	listen := func() net.Listener {
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		return listener
	}
	member, front := listen(), listen()
	go func() {
		for conn, err := member.Accept(); err == nil; conn, err = member.Accept() {
			_, _ = io.WriteString(conn, "etcd")
			_ = conn.Close()
		}
	}()
	var asked atomic.Int32
	address := netip.MustParseAddrPort(member.Addr().String())
	relay := &sidecar.Relay{Port: address.Port(), Lookup: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
		switch asked.Add(1) {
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
		said, err := io.ReadAll(conn)
		require.NoError(t, err)
		assert.Equal(t, "etcd", string(said))
		require.NoError(t, conn.Close())
	}
}
