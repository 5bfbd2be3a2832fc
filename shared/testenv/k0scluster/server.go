// SPDX-License-Identifier: Apache-2.0

package k0scluster

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// Options configures a Server.
type Options struct {
	// Management is the management cluster, which has the cluster's CA.
	Management client.Reader
	// Cluster names the Cluster.
	Cluster client.ObjectKey
	// Workload stores the objects. It must come from InMemory to support watches.
	Workload client.Client
}

// Server is a minimal API server for an in-memory workload cluster, so that a manager can use real connections. It
// supports discovery, reads, watches and patches over TLS, with a certificate from the cluster CA. It does not
// authenticate clients. It reports every ClusterConfig as reconciled.
type Server struct {
	// Address is the listening address.
	Address netip.AddrPort

	options Options
	open    atomic.Bool

	mutex  sync.Mutex
	issued *tls.Certificate
}

// Serve runs a Server until the test ends. Requests fail until [Server.Open] is called with true.
func Serve(t testing.TB, options Options) *Server {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("listening for the workload cluster: %v", err)
	}
	s := &Server{Address: netip.MustParseAddrPort(listener.Addr().String()), options: options}
	server := &http.Server{
		Handler: s.whileOpen(s.routes()), ReadHeaderTimeout: time.Minute,
		TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: s.certificate},
		ErrorLog:  log.New(io.Discard, "", 0), // Tests abort connections on purpose.
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = server.ServeTLS(listener, "", "")
	}()
	t.Cleanup(func() {
		_ = server.Close()
		<-done
	})
	return s
}

// Open sets whether the server responds to requests or aborts them.
func (s *Server) Open(open bool) { s.open.Store(open) }

// Endpoint returns the address for the Cluster's spec.controlPlaneEndpoint.
func (s *Server) Endpoint() clusterv1.APIEndpoint {
	return clusterv1.APIEndpoint{Host: s.Address.Addr().String(), Port: int32(s.Address.Port())}
}

// whileOpen aborts requests unless the server is open.
func (s *Server) whileOpen(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.open.Load() {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, r)
	})
}

// certificate issues the serving certificate on first use, because the CA is created after the endpoint is known.
func (s *Server) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.issued != nil {
		return s.issued, nil
	}
	cluster, secret := s.options.Cluster, &corev1.Secret{}
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: pki.KubernetesCA.SecretName(cluster.Name)}
	if err := s.options.Management.Get(hello.Context(), key, secret); err != nil {
		return nil, fmt.Errorf("getting the CA: %w", err)
	}
	issued, err := s.issue(pki.Pair{Cert: secret.Data[corev1.TLSCertKey], Key: secret.Data[corev1.TLSPrivateKeyKey]})
	s.issued = issued
	return issued, err
}

func (s *Server) issue(pair pki.Pair) (*tls.Certificate, error) {
	ca, err := pki.ParseCA(pair)
	if err != nil {
		return nil, fmt.Errorf("reading the CA: %w", err)
	}
	leaf, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Issue(ca, pki.Leaf{
		CommonName: "kubernetes", SANs: []string{s.Address.Addr().String()},
		Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	if err != nil {
		return nil, fmt.Errorf("issuing a certificate: %w", err)
	}
	issued, err := tls.X509KeyPair(leaf.Cert, leaf.Key)
	if err != nil {
		return nil, fmt.Errorf("reading the certificate: %w", err)
	}
	return &issued, nil
}
