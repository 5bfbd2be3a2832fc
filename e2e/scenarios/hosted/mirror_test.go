// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
)

// mirror is an HTTPS file server that is reachable only through its proxy. The proxy routes every host name to it.
type mirror struct {
	// address is the proxy's host and port. The proxy also serves the files directly over HTTP.
	address string
	// authority is the PEM-encoded CA certificate for mirror.example.com.
	authority string

	mu       sync.Mutex
	requests []string
}

// newMirror starts a mirror for the duration of the test. files maps URL paths to local files.
func newMirror(t *testing.T, files map[string]string) *mirror {
	t.Helper()
	m := &mirror{}
	serve := func(w http.ResponseWriter, r *http.Request) {
		file, found := files[r.URL.Path]
		if !found {
			http.NotFound(w, r)
			return
		}
		http.ServeFile(w, r, file)
	}
	site := httptest.NewTLSServer(http.HandlerFunc(serve)) // Listens on loopback, which machines cannot reach.
	t.Cleanup(site.Close)
	proxy := framework.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.mu.Lock()
		m.requests = append(m.requests, r.Method+" "+r.RequestURI)
		m.mu.Unlock()
		if r.Method != http.MethodConnect {
			serve(w, r)
		} else if err := tunnel(w, r, site.Listener.Addr().String()); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	}))
	proxy.Start()
	m.address = proxy.Listener.Addr().String()
	m.authority = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw}))
	return m
}

// tunnel handles a CONNECT request by proxying to address until either side closes.
func tunnel(w http.ResponseWriter, r *http.Request, address string) error {
	server, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", address)
	if err != nil {
		return err
	}
	defer server.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		return nil // The client has disconnected.
	}
	done := make(chan struct{}, 2)
	for _, direction := range []struct {
		to   io.Writer
		from io.Reader
	}{{server, buffered}, {client, server}} {
		go func() {
			_, _ = io.Copy(direction.to, direction.from) // An error is expected if the other direction closes first.
			done <- struct{}{}
		}()
	}
	<-done
	return nil
}

// requestLog returns the proxy's requests, one per line.
func (m *mirror) requestLog() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.requests, "\n")
}

func sumOf(t *testing.T, file string) string {
	t.Helper()
	sum, err := download.Sum(file)
	require.NoError(t, err)
	return sum
}

// withManifests adds objects that are created and deleted together with the cluster.
func withManifests(more string) framework.Change {
	return func(manifests string) (string, error) { return manifests + "---\n" + more, nil }
}
