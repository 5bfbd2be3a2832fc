// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// apiServer is a fake API server with fixed status codes and a fixed kube-system UID.
type apiServer struct {
	alive, ready, storage int
	id                    string
}

// newCA generates a CA and returns it with the directory that contains its files.
func newCA(t *testing.T) (pki.CA, string) {
	t.Helper()
	pair, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(pair)
	require.NoError(t, err)
	dir, names := t.TempDir(), pki.KubernetesCA.Files()
	require.NoError(t, os.WriteFile(filepath.Join(dir, names.Cert), pair.Cert, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, names.Key), pair.Key, 0o600))
	return ca, dir
}

// start runs the server with mutual TLS and returns the CA directory and the port.
func (a apiServer) start(t *testing.T) (dir string, port int) {
	t.Helper()
	ca, dir := newCA(t)
	leaf, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Issue(ca, pki.EtcdServer("127.0.0.1"))
	require.NoError(t, err)
	certificate, err := tls.X509KeyPair(leaf.Cert, leaf.Key)
	require.NoError(t, err)
	codes := map[string]int{
		"/livez?exclude=etcd":            a.alive,
		"/readyz":                        a.ready,
		"/api/v1/namespaces/kube-system": a.storage,
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, []string{"system:masters"}, r.TLS.PeerCertificates[0].Subject.Organization)
		w.WriteHeader(cmp.Or(codes[r.RequestURI], http.StatusInternalServerError))
		_, _ = w.Write([]byte(`{"metadata":{"uid":"` + a.id + `"}}`))
	}))
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
	}
	server.TLS.ClientCAs.AddCert(ca.Certificate)
	server.StartTLS()
	t.Cleanup(server.Close)
	return dir, int(netip.MustParseAddrPort(server.Listener.Addr().String()).Port())
}

func TestHealth(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		path, known string
		server      apiServer
		want        int
		wantBody    string
	}{
		"Alive":          {path: "/livez", server: apiServer{alive: 200}, want: 200},
		"Dead":           {path: "/livez", server: apiServer{ready: 200}, want: 503},
		"Ready":          {path: "/readyz", known: "a", server: apiServer{ready: 200, storage: 200, id: "a"}, want: 200},
		"FirstStart":     {path: "/readyz", server: apiServer{ready: 200, storage: 200, id: "a"}, want: 200},
		"Starting":       {path: "/readyz", known: "a", server: apiServer{alive: 200}, want: 503},
		"NoNamespace":    {path: "/readyz", server: apiServer{ready: 200, storage: 404}, want: 503},
		"NamespaceError": {path: "/readyz", known: "a", server: apiServer{ready: 200}, want: 503},
		"OtherStorage": {
			path:     "/readyz",
			known:    "a",
			server:   apiServer{ready: 200, storage: 200, id: "b"},
			want:     503,
			wantBody: "does not belong",
		},
		"EmptyStorage": {
			path:     "/readyz",
			known:    "a",
			server:   apiServer{ready: 200, storage: 404},
			want:     503,
			wantBody: "does not belong",
		},
		"UnknownPath": {path: "/", server: apiServer{alive: 200, ready: 200}, want: 404},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "storage")
			require.NoError(t, os.WriteFile(file, []byte(tc.known), 0o600))
			response := httptest.NewRecorder()
			dir, port := tc.server.start(t)
			health, err := sidecar.NewHealth(dir, port, file)
			require.NoError(t, err)
			health.ServeHTTP(response, httptest.NewRequest(http.MethodGet, tc.path, http.NoBody))
			assert.Equal(t, tc.want, response.Code)
			assert.Contains(t, response.Body.String(), tc.wantBody)
		})
	}
}

func TestHealthCommand_ExitsOnStorageMismatch(t *testing.T) {
	t.Parallel()
	dir, port := apiServer{ready: 200, storage: 200, id: "theirs"}.start(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := listener.Addr().String()
	require.NoError(t, listener.Close())
	done, socket := make(chan error, 1), testenv.SocketPath(t)
	go func() {
		done <- sidecar.Run(t.Context(), []string{
			"health", "--listen=" + address, "--api-port=" + strconv.Itoa(port), "--pki=" + dir, "--storage=" + filepath.Join(dir, "storage"),
			"--allowed-egress=[]",
			"--egress=" + socket, "--peers=127.0.0.1", "--manifests=" + dir, "--etcd=",
			"--database=", "--database-owner=",
			"--manifest-sources=" + dir,
		})
	}()
	ready := func() bool {
		response, err := http.Get("http://" + address + "/readyz")
		if err != nil {
			return false
		}
		defer func() { _ = response.Body.Close() }()
		return response.StatusCode == http.StatusOK
	}
	require.Eventually(t, ready, 10*time.Second, 20*time.Millisecond)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "storage"), []byte("ours"), 0o600))
	assert.False(t, ready())
	require.ErrorContains(t, <-done, "does not belong to this cluster")
}
