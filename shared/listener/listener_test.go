// SPDX-License-Identifier: Apache-2.0

package listener_test

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/listener"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestListener_ClosesOldestConnectionsOfBusiestClient(t *testing.T) {
	t.Parallel()
	testenv.RequireLoopbackAliases(t, "127.0.0.2")
	limited, err := listener.Listen(t.Context(), "127.0.0.1:0", 4)
	require.NoError(t, err)
	defer limited.Close()
	connect := func(from string) net.Conn {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		client, err := dialer.Dial("tcp", limited.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = client.Close() })
		accepted, err := limited.Accept()
		require.NoError(t, err)
		return accepted
	}
	isOpen := func(conn net.Conn) bool {
		_, err := conn.Write([]byte{0})
		return err == nil
	}
	kubelet, authenticated := connect("127.0.0.1"), connect("127.0.0.2")
	limited.Exempt(authenticated)
	var flood []net.Conn
	for range 20 {
		flood = append(flood, connect("127.0.0.2"))
	}
	assert.True(t, isOpen(kubelet))
	assert.True(t, isOpen(authenticated))
	for i, conn := range flood {
		assert.Equal(t, i >= 17, isOpen(conn), "connection %d", i)
	}
	require.NoError(t, kubelet.Close())
	assert.True(t, isOpen(connect("127.0.0.1")))
	assert.True(t, isOpen(flood[17]), "a closed connection frees its slot")
}
