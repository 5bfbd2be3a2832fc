// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// RequireLoopbackAliases skips the test unless loopback addresses other than 127.0.0.1 are usable. On macOS they are not.
func RequireLoopbackAliases(t testing.TB, addresses ...string) {
	t.Helper()
	for _, address := range addresses {
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", net.JoinHostPort(address, "0"))
		if err != nil {
			t.Skipf("requires the loopback address %s: %v", address, err)
		}
		require.NoError(t, listener.Close())
	}
}

// SocketPath returns a temporary path for a Unix socket. A path in t.TempDir can exceed the limit of about 100 bytes.
func SocketPath(t testing.TB) string {
	t.Helper()
	directory, err := os.MkdirTemp("/tmp", "socket") //nolint:usetesting // The path of t.TempDir is too long.
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(directory) })
	return filepath.Join(directory, "test.sock")
}
