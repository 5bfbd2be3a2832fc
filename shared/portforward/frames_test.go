// SPDX-License-Identifier: Apache-2.0

package portforward_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/portforward"
)

func TestWrite_DoesNotFragmentMessages(t *testing.T) {
	t.Parallel()
	received := make(chan []byte, 1)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(received)
		if socket, err := (&websocket.Upgrader{}).Upgrade(w, r, nil); assert.NoError(t, err) {
			frames, _ := io.ReadAll(socket.NetConn())
			received <- frames
		}
	}))
	defer server.Close()
	dialer := portforward.Dialer{TLS: server.Client().Transport.(*http.Transport).TLSClientConfig, Limit: 1 << 20}
	conn, err := dialer.Dial(t.Context(), url.URL{Host: server.Listener.Addr().String()}, "2379")
	require.NoError(t, err)
	_, err = io.Copy(conn, bytes.NewReader(make([]byte, 20_000)))
	require.NoError(t, err)
	require.NoError(t, conn.Close())

	const finalBinaryFrame, headerSize = 0x82, 8
	payload := 0
	for frames := <-received; len(frames) > 0; {
		require.EqualValues(t, finalBinaryFrame, frames[0])
		size := int(frames[2])<<8 | int(frames[3])
		payload, frames = payload+size-1, frames[headerSize+size:]
	}
	assert.Equal(t, 20_000, payload)
}
