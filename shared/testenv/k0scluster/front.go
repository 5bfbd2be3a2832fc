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

// Options say what a Front serves.
type Options struct {
	// Management is the management cluster, which has the cluster's CA.
	Management client.Reader
	// Cluster names the Cluster.
	Cluster client.ObjectKey
	// Workload is the workload cluster, from InMemory if it is to be watched.
	Workload client.Client
}

// Front is the address of a workload cluster in memory: an API server as far as a manager asks one, so that a manager can
// run with all its connections. It serves TLS by a certificate of the cluster's own CA, discovery, reads and watches of
// the kinds that matter, and patches; who asks is not looked at. As k0s does, it takes every ClusterConfig and says so.
type Server struct {
	// Address is where it listens.
	Address netip.AddrPort

	options Options
	open    atomic.Bool

	mutex  sync.Mutex
	issued *tls.Certificate
}

// Serve puts a Front before a workload cluster until the test ends. It answers once it is opened.
func Serve(t testing.TB, options Options) *Server {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("listening for the workload cluster: %v", err)
	}
	front := &Server{Address: netip.MustParseAddrPort(listener.Addr().String()), options: options}
	server := &http.Server{
		Handler: front.whileOpen(front.routes()), ReadHeaderTimeout: time.Minute,
		TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: front.certificate},
		ErrorLog:  log.New(io.Discard, "", 0), // Connections that break are part of the play.
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = server.ServeTLS(listener, "", "")
	}()
	t.Cleanup(func() {
		_ = server.Close()
		<-ended
	})
	return front
}

// Open lets it answer, or break every connection.
func (f *Server) Open(answers bool) { f.open.Store(answers) }

// Endpoint is the address as the Cluster has it.
func (f *Server) Endpoint() clusterv1.APIEndpoint {
	return clusterv1.APIEndpoint{Host: f.Address.Addr().String(), Port: int32(f.Address.Port())}
}

// whileOpen breaks the connection while no API server works.
func (f *Server) whileOpen(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !f.open.Load() {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, r)
	})
}

// certificate is issued at the first connection: the CA is made after the endpoint is known.
func (f *Server) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.issued != nil {
		return f.issued, nil
	}
	cluster, secret := f.options.Cluster, &corev1.Secret{}
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: pki.KubernetesCA.SecretName(cluster.Name)}
	if err := f.options.Management.Get(hello.Context(), key, secret); err != nil {
		return nil, fmt.Errorf("getting the CA: %w", err)
	}
	issued, err := f.issue(pki.Pair{Cert: secret.Data[corev1.TLSCertKey], Key: secret.Data[corev1.TLSPrivateKeyKey]})
	f.issued = issued
	return issued, err
}

func (f *Server) issue(pair pki.Pair) (*tls.Certificate, error) {
	ca, err := pki.ParseCA(pair)
	if err != nil {
		return nil, fmt.Errorf("reading the CA: %w", err)
	}
	leaf, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Issue(ca, pki.Leaf{
		CommonName: "kubernetes", SANs: []string{f.Address.Addr().String()},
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
