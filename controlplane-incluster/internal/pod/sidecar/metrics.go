// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/listener"
)

const (
	scrapeTimeout = 25 * time.Second
	// maxMetricsConnections applies to each port. It is low because a TLS handshake can buffer 256 KiB.
	maxMetricsConnections = 16
)

// metricsCommand serves the metrics of the components in this pod. Clients authenticate with a certificate, because the
// namespace's users control this pod and could reuse a bearer token against other clusters.
func metricsCommand(flags *pflag.FlagSet) func(context.Context) error {
	clients := flags.String("clients", "", "File with the certificates of the accepted clients.")
	pkiDir := flags.String("pki", "", "Directory with the cluster CA; empty if no component requires authentication.")
	forward := flags.StringToString("forward", nil, "Listen address and local URL of a component, as address=URL.")
	return func(ctx context.Context) error {
		transport, err := metricsTransport(*pkiDir)
		if err != nil {
			return err
		}
		config, err := metricsServerConfig()
		if err != nil {
			return err
		}
		servers := make([]func() error, 0, len(*forward))
		for address, source := range *forward {
			proxy := metricsProxy{clientsFile: *clients, source: source, transport: transport}
			servers = append(servers, func() error { return proxy.serve(ctx, address, config) })
		}
		return runAll(nil, servers...)
	}
}

// metricsTransport authenticates as the group system:monitoring, which Kubernetes allows to read metrics and health.
func metricsTransport(pkiDir string) (*http.Transport, error) {
	transport := &http.Transport{DisableCompression: true}
	if pkiDir == "" {
		return transport, nil
	}
	config, err := newTLSConfig(
		pkiDir,
		pkix.Name{CommonName: "k0smotron-metrics", Organization: []string{"system:monitoring"}},
	)
	if err != nil {
		return nil, err
	}
	// The scheduler and the controller manager have self-signed certificates, and the connections stay within the pod.
	config.InsecureSkipVerify = true
	transport.TLSClientConfig = config
	return transport, nil
}

// metricsServerConfig uses a self-signed certificate, because the pods of different clusters have no CA in common.
func metricsServerConfig() (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generating the serving key: %w", err)
	}
	now := clock.RealClock{}.Now()
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "metrics"},
		NotBefore: now,
		NotAfter:  now.AddDate(10, 0, 0),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("issuing the serving certificate: %w", err)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert,
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
	}, nil
}

// metricsProxy forwards GET /metrics to one component.
type metricsProxy struct {
	clientsFile, source string
	transport           http.RoundTripper
}

func (p metricsProxy) serve(ctx context.Context, address string, config *tls.Config) error {
	limited, err := listener.Listen(ctx, address, maxMetricsConnections)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", p.scrape)
	server := listener.HTTPServer(mux)
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.Serve(tls.NewListener(limited, config)); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving metrics on %s: %w", address, err)
	}
	return nil
}

// accepts compares public keys, so a renewed certificate works before the file is updated. The TLS handshake has
// verified that the client has the private key. The file is read for every request, so that a revocation also applies
// to open connections.
func (p metricsProxy) accepts(connection *tls.ConnectionState) bool {
	content, err := os.ReadFile(p.clientsFile)
	if err != nil || len(connection.PeerCertificates) == 0 {
		return false
	}
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		known, err := x509.ParseCertificate(block.Bytes)
		if err == nil && bytes.Equal(known.RawSubjectPublicKeyInfo, connection.PeerCertificates[0].RawSubjectPublicKeyInfo) {
			return true
		}
	}
	return false
}

// scrape forwards only the headers for content negotiation, and neither follows nor returns redirects.
func (p metricsProxy) scrape(w http.ResponseWriter, r *http.Request) {
	if !p.accepts(r.TLS) {
		w.Header().Set("Connection", "close")
		http.Error(w, "the metrics client certificate is required", http.StatusUnauthorized)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), scrapeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.source+"/metrics", http.NoBody)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	request.Header = http.Header{"Accept": r.Header["Accept"], "Accept-Encoding": r.Header["Accept-Encoding"]}
	response, err := p.transport.RoundTrip(request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		http.Error(w, "the component returned "+response.Status, http.StatusBadGateway)
		return
	}
	for _, name := range []string{"Content-Type", "Content-Encoding"} {
		w.Header()[name] = response.Header[name]
	}
	if _, err := io.Copy(w, response.Body); err != nil {
		panic(http.ErrAbortHandler) // Closes the connection, so that a truncated response does not look complete.
	}
}
