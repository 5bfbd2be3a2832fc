// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestHealth_BoundsConnectionsAndAPIRequests(t *testing.T) {
	t.Parallel()
	var checks atomic.Int64
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			checks.Add(1)
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer api.Close()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, free.Close())
	address := free.Addr().String()
	go func() {
		assert.NoError(t, listenAndServe(t.Context(), address, &Health{client: api.Client(), server: api.URL}))
	}()
	ready := func() bool {
		response, err := http.Get("http://" + address + "/readyz")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	}
	require.Eventually(t, ready, 10*time.Second, 10*time.Millisecond)

	testenv.Flood(t, address)
	checks.Store(0)
	start := time.Now()
	var clients sync.WaitGroup
	for range 100 {
		clients.Go(func() { assert.True(t, ready()) })
	}
	clients.Wait()
	assert.LessOrEqual(t, checks.Load(), int64(time.Since(start)/checkInterval)+1)
}
