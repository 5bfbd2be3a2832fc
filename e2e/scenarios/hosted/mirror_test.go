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

// mirror is a site that nobody finds but its proxy: to that, every name is the mirror's.
type mirror struct {
	// address is that of the proxy, host and port. It also answers who asks it for a file of its own.
	address string
	// authority has signed the certificate of mirror.example.com, in PEM.
	authority string

	mu    sync.Mutex
	asked []string
}

// newMirror serves files, from paths to files of this host, until the test ends.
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
	site := httptest.NewTLSServer(http.HandlerFunc(serve)) // Of this host alone: no machine gets there by itself.
	t.Cleanup(site.Close)
	proxy := framework.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.mu.Lock()
		m.asked = append(m.asked, r.Method+" "+r.RequestURI)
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

// tunnel connects a client of the proxy with an address, until one of the two has enough.
func tunnel(w http.ResponseWriter, r *http.Request, address string) error {
	server, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", address)
	if err != nil {
		return err
	}
	defer server.Close()
	client, early, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		return nil // The client has gone: nobody is there to be told.
	}
	ended := make(chan struct{}, 2)
	for _, way := range []struct {
		to   io.Writer
		from io.Reader
	}{{server, early}, {client, server}} {
		go func() {
			_, _ = io.Copy(way.to, way.from) // It ends with an error where the other way has ended first.
			ended <- struct{}{}
		}()
	}
	<-ended
	return nil
}

// wasAsked is every request of the proxy, one on a line.
func (m *mirror) wasAsked() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.asked, "\n")
}

func sumOf(t *testing.T, file string) string {
	t.Helper()
	sum, err := download.Sum(file)
	require.NoError(t, err)
	return sum
}

// with adds manifests to those of a cluster, with which they also end.
func with(more string) framework.Change {
	return func(manifests string) (string, error) { return manifests + "---\n" + more, nil }
}
