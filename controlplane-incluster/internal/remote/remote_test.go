// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/host"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/workload"
)

func serve(t *testing.T, handler http.HandlerFunc) *Host {
	t.Helper()
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(gateway.NewTLSRoute().GroupVersionKind(), meta.RESTScopeNamespace)
	h, err := Connect(
		host.Kubeconfig(server, "{token: secret}"),
		workload.DirectOptions{Scheme: scheme.Scheme, Mapper: mapper},
	)
	require.NoError(t, err)
	t.Cleanup(h.Close)
	return h
}

// If a response could change the kind, the host could direct the next write to any object in the management cluster.
func TestRouter_IgnoresKindInResponse(t *testing.T) {
	h := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"apiVersion":"v1","kind":"Secret","metadata":{"namespace":"victim","name":"ca"}}`)
	})
	router := Router{Client: h.Live, Host: h.Live, Kinds: []string{"TLSRoute"}}
	route := gateway.NewTLSRoute()
	route.SetNamespace("a")
	route.SetName("b")
	require.NoError(t, router.Get(t.Context(), client.ObjectKeyFromObject(route), route))
	require.NoError(t, router.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(route)))
	require.NoError(t, router.Patch(t.Context(), route, client.Merge))
	require.NoError(t, router.Create(t.Context(), route))
	assert.Equal(t, "TLSRoute", route.GetKind())
}

func TestDialPod_SeparatesChannelsAndLimitsSize(t *testing.T) {
	for wantErr, last := range map[string][]byte{
		"connection refused":  []byte("\x01connection refused"),
		"unexpected EOF":      make([]byte, maxStreamSize),
		"read limit exceeded": make([]byte, 2<<20),
	} {
		h := serve(t, func(w http.ResponseWriter, r *http.Request) {
			assert.Equal(t, "/api/v1/namespaces/a/pods/b/portforward?ports=80", r.RequestURI)
			assert.Equal(t, "Bearer secret", r.Header.Get("Authorization"))
			socket, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
			if !assert.NoError(t, err) {
				return
			}
			defer socket.Close()
			_, echo, _ := socket.ReadMessage()
			for _, message := range [][]byte{{0, 80, 0}, {1, 80, 0}, echo, last} {
				_ = socket.WriteMessage(websocket.BinaryMessage, message)
			}
		})
		conn, err := h.DialPod(t.Context(), client.ObjectKey{Namespace: "a", Name: "b"}, "80")
		require.NoError(t, err)
		_, err = io.WriteString(conn, "ping")
		require.NoError(t, err)
		received, err := io.ReadAll(conn)
		require.ErrorContains(t, err, wantErr)
		assert.Equal(t, "ping", string(received))
		_ = conn.Close()
	}
}

func TestLog_LimitsSize(t *testing.T) {
	h := serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 2*maxStreamSize)) })
	log, err := h.Log(t.Context(), client.ObjectKey{Namespace: "a", Name: "b"}, "k0s", 1)
	require.NoError(t, err)
	assert.Len(t, log, maxStreamSize)
}

func TestPool_LimitsEachNamespace(t *testing.T) {
	pool := NewPool(workload.DirectOptions{}, nil)
	var release func()
	for range maxReconciles {
		release = pool.Acquire("a")
	}
	assert.Nil(t, pool.Acquire("a"))
	assert.NotNil(t, pool.Acquire("b"))
	release()
	assert.NotNil(t, pool.Acquire("a"))
	pool.MaxWorkers = maxReconciles + 1
	assert.Nil(t, pool.Acquire("c"))

	cache := func(namespace string, kubeconfig byte) error {
		c := &connection{key: connectionKey{namespace, [32]byte{kubeconfig}}}
		pool.connections[c.key] = c
		return pool.account(t.Context(), c, maxCacheSize*2/3)
	}
	require.NoError(t, cache("a", 1))
	require.ErrorIs(t, cache("a", 2), limits.ErrTooLarge)
	require.NoError(t, cache("b", 1))
}
