// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// slowServer returns a transport to a server that pauses before each part of its response.
func slowServer(t *testing.T, pauses ...time.Duration) http.RoundTripper {
	t.Helper()
	client, server := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, server) }()
	go func() {
		defer server.Close()
		for i, part := range []string{"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nk", "0", "s"} {
			select {
			case <-time.After(pauses[i]):
				fmt.Fprint(server, part)
			case <-t.Context().Done():
			}
		}
	}()
	return &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return client, nil }}
}

func TestGet_WaitsForSlowServersButNotForStalledServers(t *testing.T) {
	t.Setenv(mirrorEnvVar, "")
	synctest.Test(t, func(t *testing.T) {
		const slow = 25 * time.Second
		content, err := get(t.Context(), slowServer(t, slow, slow, slow), "http://example.com")
		require.NoError(t, err)
		assert.Equal(t, "k0s", string(content))

		for _, pauses := range [][]time.Duration{{time.Hour, 0, 0}, {slow, time.Hour, 0}} {
			_, err = get(t.Context(), slowServer(t, pauses...), "http://example.com")
			require.ErrorIs(t, err, ErrStalled)
			assert.False(t, IsOffline(err))
		}
	})
}

func TestIsOffline(t *testing.T) {
	t.Setenv(mirrorEnvVar, "")
	unknownName := &net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}
	for err, want := range map[*net.OpError]bool{
		unknownName:                                       true,
		{Op: "dial", Err: syscall.ENETUNREACH}:            true,
		{Op: "dial", Err: &net.DNSError{IsTimeout: true}}: false,
		{Op: "dial", Err: syscall.ETIMEDOUT}:              false,
		{Op: "read", Err: syscall.ECONNRESET}:             false,
		{Op: "proxyconnect", Err: unknownName}:            false,
	} {
		assert.Equal(t, want, IsOffline(err), "%v", err)
	}
	t.Setenv(mirrorEnvVar, "http://misspelled")
	assert.False(t, IsOffline(unknownName))
}
