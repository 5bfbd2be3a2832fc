// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// YAMLBomb returns a YAML mapping of 30 KB whose aliases expand to 3 MB. YAML libraries accept it.
func YAMLBomb() string {
	return "a: &a " + strings.Repeat("x", 30_000) + "\nb: [" + strings.Repeat("*a,", 99) + "]\n"
}

// Flood opens 300 idle connections, which remain open until the test ends. It fails unless the server closes the first
// one within 5 seconds.
func Flood(t *testing.T, address string) {
	t.Helper()
	connections := make([]net.Conn, 300)
	for i := range connections {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", address)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		connections[i] = conn
	}
	require.NoError(t, connections[0].SetReadDeadline(time.Now().Add(5*time.Second)))
	_, err := connections[0].Read(make([]byte, 1))
	require.Error(t, err)
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "%s does not limit connections", address)
}
