// SPDX-License-Identifier: Apache-2.0

// Package githubtest serves GitHub releases, ghcr.io, dl.k8s.io and the Go proxy's version lists locally. Unmodified
// programs reach the server under the real host names through HTTPS_PROXY and SSL_CERT_FILE.
package githubtest

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-github/v82/github"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"
)

// Token is the GitHub token and registry password that the server accepts.
const Token = "test"

// AssetHost is the host to which GitHub redirects downloads.
const AssetHost = "release-assets.githubusercontent.com"

// Server is a running local server.
type Server struct {
	// Env routes all HTTPS requests of a Go program on Linux to the server, and logs the program in to ghcr.io.
	Env []string
	// Transport routes all HTTPS requests to the server, without credentials.
	Transport http.RoundTripper
	// CA is the PEM bundle that verifies the server.
	CA []byte

	mux     *http.ServeMux
	store   *releaseStore
	backend *httptest.Server
}

// Start runs an empty server until the test finishes. Its certificate is also valid for extraHosts.
func Start(t *testing.T, extraHosts ...string) Server {
	t.Helper()
	chain, key, err := cert.GenerateSelfSignedCertKey(
		"github.com",
		nil,
		append(
			extraHosts,
			"*.github.com",
			"*.githubusercontent.com",
			"dl.k8s.io",
			"cdn.dl.k8s.io",
			"ghcr.io",
			"proxy.golang.org",
		),
	)
	require.NoError(t, err)
	certificate, err := tls.X509KeyPair(chain, key)
	require.NoError(t, err)

	mux, store := http.NewServeMux(), newReleaseStore()
	mux.Handle("/", store)
	mux.Handle("ghcr.io/", requireLogin(registry.New(registry.Logger(log.New(io.Discard, "", 0)))))
	backend := httptest.NewUnstartedServer(mux)
	backend.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	backend.StartTLS()
	t.Cleanup(backend.Close)
	proxy := httptest.NewServer(tunnelTo(backend.Listener.Addr().String()))
	t.Cleanup(proxy.Close)

	dir := t.TempDir()
	ca := filepath.Join(dir, "ca.pem")
	require.NoError(t, os.WriteFile(ca, chain, 0o600))
	login := fmt.Appendf(nil, `{"auths":{"ghcr.io":{"auth":%q}}}`, base64.StdEncoding.EncodeToString([]byte("ci:"+Token)))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config.json"), login, 0o600))
	roots, err := cert.NewPoolFromBytes(chain)
	require.NoError(t, err)
	return Server{
		CA: chain, mux: mux, store: store, backend: backend,
		Env: []string{"HTTPS_PROXY=" + proxy.URL, "NO_PROXY=localhost", "SSL_CERT_FILE=" + ca, "DOCKER_CONFIG=" + dir},
		Transport: &http.Transport{
			Proxy:           http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}),
			TLSClientConfig: &tls.Config{RootCAs: roots},
		},
	}
}

// AddFile serves content at a location of the form <host>/<path>.
func (s Server) AddFile(location string, content []byte) {
	s.mux.HandleFunc(location, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) })
}

// AddKubernetesBinary publishes a binary for the host's platform on dl.k8s.io, which redirects to its CDN.
func (s Server) AddKubernetesBinary(version, name string, binary []byte) {
	location := path.Join("dl.k8s.io/release", version, "bin", runtime.GOOS, runtime.GOARCH, name)
	for suffix, content := range map[string][]byte{"": binary, ".sha256": fmt.Appendf(nil, "%x", sha256.Sum256(binary))} {
		s.mux.Handle(location+suffix, http.RedirectHandler("https://cdn."+location+suffix, http.StatusFound))
		s.AddFile("cdn."+location+suffix, content)
	}
}

// ListenDirect also serves HTTPS on port 443 of an IP address, for clients that resolve the host names to it.
func (s Server) ListenDirect(t *testing.T, ip string) {
	t.Helper()
	server := listen(t, net.JoinHostPort(ip, "443"), s.mux)
	server.TLS = s.backend.TLS
	server.StartTLS()
}

// ListenProxy starts another proxy on an IP address and returns its URL.
func (s Server) ListenProxy(t *testing.T, ip string) string {
	t.Helper()
	server := listen(t, net.JoinHostPort(ip, "0"), tunnelTo(s.backend.Listener.Addr().String()))
	server.Start()
	return server.URL
}

func listen(t *testing.T, address string, handler http.Handler) *httptest.Server {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
	require.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}}
	t.Cleanup(server.Close)
	return server
}

// Client returns a GitHub client without credentials.
func (s Server) Client() *github.Client {
	return github.NewClient(&http.Client{Transport: s.Transport})
}

func requireLogin(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != Token {
			w.Header().Set("WWW-Authenticate", `Basic realm="ghcr.io"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	}
}

// tunnelTo returns an HTTP proxy that connects every CONNECT request to address.
func tunnelTo(address string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		backend, err := new(net.Dialer).DialContext(r.Context(), "tcp", address)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer backend.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		defer client.Close()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			defer backend.Close()
			_, _ = io.Copy(backend, client)
		}()
		_, _ = io.Copy(client, backend)
	}
}
