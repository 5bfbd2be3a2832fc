// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	releasePath = "github.com/k0sproject/k0s/releases/download/v1.36.3+k0s.2/"
	assetHost   = "release-assets.githubusercontent.com"
	assetPath   = assetHost + "/github-production-release-asset/1/"
	signature   = "sp=r&sig=hunter2%2B%3D"
)

// serverKey is an RSA key, which every TLS implementation in BusyBox supports.
var serverKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// github serves one k0s release and one OCI blob. Like GitHub, it redirects downloads to signed URLs on another host.
type github struct {
	address, certificate string

	mutex    sync.Mutex
	requests []string
}

func startGitHub(t *testing.T, address string) *github {
	t.Helper()
	key, err := serverKey()
	require.NoError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "test"}, DNSNames: []string{"github.com", "ghcr.io", assetHost},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	listener, err := net.Listen("tcp", address)
	require.NoError(t, err)
	g := &github{address: listener.Addr().String()}
	g.certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	server := &httptest.Server{
		Listener: listener, Config: &http.Server{Handler: g, ErrorLog: log.New(io.Discard, "", 0)},
		TLS: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}},
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return g
}

func (g *github) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	g.requests = append(g.requests, r.Host+r.URL.Path)
	const amd64, arm64 = "k0s-v1.36.3+k0s.2-amd64", "k0s-v1.36.3+k0s.2-arm64"
	directory, name := path.Split(r.Host + r.URL.Path)
	content, found := map[string]string{
		amd64: fakeK0s, arm64: fakeK0s, "sha256:" + checksum(fakeK0s): fakeK0s,
		"sha256sums.txt": checksum(fakeK0s) + " *" + amd64 + "\n" + checksum("") + " *" + amd64 + ".exe\n" +
			checksum(fakeK0s) + " *" + arm64 + "\n",
	}[name]
	switch authorization := r.Header.Get("Authorization"); {
	case directory+name == "ghcr.io/token" && r.FormValue("scope") == "repository:a/k0s:pull":
		_, _ = io.WriteString(w, `{"token":"anonymous"}`)
	case r.Host == "ghcr.io" && authorization != "Bearer anonymous":
		w.Header().Set("WWW-Authenticate",
			`Bearer realm="https://ghcr.io/token",service="ghcr.io",scope="repository:a/k0s:pull"`)
		w.WriteHeader(http.StatusUnauthorized)
	case found && (directory == releasePath || directory == "ghcr.io/v2/a/k0s/blobs/"):
		http.Redirect(w, r, "https://"+assetPath+name+"?"+signature, http.StatusFound)
	case found && directory == assetPath && r.URL.RawQuery == signature && authorization == "":
		_, _ = io.WriteString(w, content)
	default:
		http.NotFound(w, r)
	}
}

// requested returns the host and path of every request.
func (g *github) requested() []string {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return slices.Clone(g.requests)
}

// startProxy returns the URL of a proxy that requires a password and tunnels to g, except for the blocked hosts.
func (g *github) startProxy(t *testing.T, blocked ...string) string {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", r.Header.Get("Proxy-Authorization"))
		_, password, _ := r.BasicAuth()
		if r.Method != http.MethodConnect || password != "hunter2" || slices.Contains(blocked, r.URL.Hostname()) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server, err := net.Dial("tcp", g.address)
		if !assert.NoError(t, err) {
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if !assert.NoError(t, err) {
			return
		}
		defer client.Close()
		_, _ = io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n")
		go func() { _, _ = io.Copy(client, server) }()
		_, _ = io.Copy(server, client)
	}))
	t.Cleanup(proxy.Close)
	address := url.URL{Scheme: "http", User: url.UserPassword("user", "hunter2"), Host: proxy.Listener.Addr().String()}
	return address.String()
}
