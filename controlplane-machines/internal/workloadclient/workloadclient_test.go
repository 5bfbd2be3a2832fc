// SPDX-License-Identifier: Apache-2.0

package workloadclient_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/workload"
)

var cluster = client.ObjectKey{Namespace: "zoo", Name: "tiger"}

// connections is a fake cluster cache that returns a fixed client or error.
type connections struct {
	connected client.Client
	err       error
}

func (c connections) Client(context.Context, client.ObjectKey) (client.Client, error) {
	return c.connected, c.err
}

func (c connections) Live(context.Context, client.ObjectKey) (client.Client, error) {
	return c.connected, c.err
}

func (connections) Watch(context.Context, client.ObjectKey, clustercache.Watcher) error { return nil }

func clusters(cached workload.Clusters) *workloadclient.Clusters {
	return workloadclient.New(cached, workload.NewPool(workload.DirectOptions{Timeout: workloadclient.Timeout}))
}

// api is a server that responds with a fixed status code and counts connections.
type api struct {
	access workloadclient.Access
	status atomic.Int32
	dialed atomic.Int32
}

func serve(t *testing.T) *api {
	t.Helper()
	a := &api{}
	a.status.Store(http.StatusOK)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(int(a.status.Load()))
		if r.URL.Path == "/api/v1/namespaces/kube-system" {
			_, _ = w.Write([]byte(`{"metadata":{"uid":"stripes"}}`))
		}
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			a.dialed.Add(1)
		}
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	config := clientcmdapi.NewConfig()
	config.Clusters["c"] = &clientcmdapi.Cluster{Server: server.URL, CertificateAuthorityData: ca}
	config.AuthInfos["u"] = &clientcmdapi.AuthInfo{}
	config.Contexts["x"] = &clientcmdapi.Context{Cluster: "c", AuthInfo: "u"}
	config.CurrentContext = "x"
	text, err := clientcmd.Write(*config)
	require.NoError(t, err)
	a.access = workloadclient.Access{Cluster: cluster, Kubeconfig: text}
	return a
}

func TestReady(t *testing.T) {
	t.Parallel()
	c := clusters(connections{})
	server := serve(t)
	result := c.Ready(t.Context(), server.access)
	assert.True(t, result.OK())
	assert.EqualValues(t, "stripes", result.ClusterUID)
	server.status.Store(http.StatusInternalServerError)
	assert.False(t, c.Ready(t.Context(), server.access).OK())
	c.Forget(cluster)
	invalid := c.Ready(t.Context(), workloadclient.Access{Cluster: cluster, Kubeconfig: []byte("nonsense")})
	assert.False(t, invalid.OK())
	assert.Contains(t, invalid.Message, "kubeconfig")
}

// readRecorder records the connections that it is given. failed contains the error to return, keyed by
// Connection.Cached.
type readRecorder struct {
	connections []workloadclient.Connection
	failed      map[bool]error
}

func (l *readRecorder) read(ctx context.Context, connection workloadclient.Connection) error {
	l.connections = append(l.connections, connection)
	// The result is irrelevant; the request only opens the connection.
	_ = connection.Live.Get(ctx, client.ObjectKey{Namespace: "zoo", Name: "keeper"}, &corev1.ConfigMap{})
	return l.failed[connection.Cached]
}

func TestReach_UsesCache(t *testing.T) {
	t.Parallel()
	connected := fake.NewClientBuilder().Build()
	c := clusters(connections{connected: connected})
	var l readRecorder
	require.NoError(t, c.Reach(t.Context(), workloadclient.Access{Cluster: cluster}, l.read))
	require.Len(t, l.connections, 1)
	assert.Equal(t, workloadclient.Connection{Objects: connected, Live: connected, Cached: true}, l.connections[0])
}

func TestReach_FallsBackToDirectConnection(t *testing.T) {
	t.Parallel()
	c := clusters(connections{err: conditions.Waiting(workload.NotConnected, "not connected", 0)})
	server := serve(t)
	var l readRecorder
	require.NoError(t, c.Reach(t.Context(), server.access, l.read))
	require.Len(t, l.connections, 1)
	assert.False(t, l.connections[0].Cached)
	assert.Equal(t, int32(1), server.dialed.Load())

	err := c.Reach(t.Context(), workloadclient.Access{Cluster: cluster, Kubeconfig: []byte("nonsense")}, l.read)
	require.ErrorContains(t, err, "not connected")
	require.ErrorContains(t, err, "kubeconfig")
	assert.Len(t, l.connections, 1)
}

func TestReach_ReconnectsOnlyAfterFailure(t *testing.T) {
	t.Parallel()
	c := clusters(connections{connected: fake.NewClientBuilder().Build()})
	server := serve(t)
	hangs, fails := errors.New("the cached one hangs"), errors.New("the direct one fails")

	both := readRecorder{failed: map[bool]error{true: hangs, false: fails}}
	err := c.Reach(t.Context(), server.access, both.read)
	require.ErrorIs(t, err, hangs)
	require.ErrorIs(t, err, fails)
	assert.Len(t, both.connections, 2)

	one := readRecorder{failed: map[bool]error{true: hangs}}
	for range 3 {
		require.NoError(t, c.Reach(t.Context(), server.access, one.read))
	}
	assert.Len(t, one.connections, 6)
	assert.Equal(t, int32(2), server.dialed.Load(), "one failed connection and one reused connection")
}

func TestReach_SetsDeadline(t *testing.T) {
	t.Parallel()
	c := clusters(connections{connected: fake.NewClientBuilder().Build()})
	called := false
	require.NoError(t, c.Reach(t.Context(), workloadclient.Access{Cluster: cluster},
		func(ctx context.Context, _ workloadclient.Connection) error {
			called = true
			end, bounded := ctx.Deadline()
			assert.True(t, bounded)
			assert.LessOrEqual(t, time.Until(end), workloadclient.Timeout)
			return nil
		}))
	assert.True(t, called)
}

func TestReach_ReturnsCertificateError(t *testing.T) {
	t.Parallel()
	access := serve(t).access
	access.Kubeconfig = bytes.ReplaceAll(access.Kubeconfig, []byte("127.0.0.1"), []byte("localhost"))
	err := clusters(connections{err: errors.ErrUnsupported}).Reach(t.Context(), access,
		func(ctx context.Context, connection workloadclient.Connection) error {
			_, err := k0snode.Members(ctx, connection.Live)
			return err
		})
	require.ErrorAs(t, err, new(*tls.CertificateVerificationError))
}
