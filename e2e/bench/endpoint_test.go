// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// server starts an HTTPS server and returns its address and self-signed certificate.
func server(t *testing.T, handler http.HandlerFunc) (address string, certificate []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	s := httptest.NewUnstartedServer(handler)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func kubeconfig(t *testing.T, file, address string, authority []byte) {
	t.Helper()
	config := clientcmdapi.NewConfig()
	config.Clusters["c"] = &clientcmdapi.Cluster{Server: "https://" + address, CertificateAuthorityData: authority}
	config.AuthInfos["u"] = &clientcmdapi.AuthInfo{Token: "t"}
	config.Contexts["x"] = &clientcmdapi.Context{Cluster: "c", AuthInfo: "u"}
	config.CurrentContext = "x"
	require.NoError(t, clientcmd.WriteToFile(*config, file))
}

func fileEndpoint(file string) *endpoint {
	return &endpoint{kubeconfig: func(context.Context) ([]byte, error) { return os.ReadFile(file) }}
}

func ok(http.ResponseWriter, *http.Request) {}

func TestEndpoint_DoesNotCacheCredentialsByPath(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "admin.conf")
	for range 3 { // Reuse the file name for different servers.
		address, authority := server(t, ok)
		kubeconfig(t, file, address, authority)
		require.NoError(t, fileEndpoint(file).probe(t.Context()))
	}
}

func TestEndpoint_ReloadsKubeconfigAfterCertificateError(t *testing.T) {
	t.Parallel()
	_, former := server(t, ok)
	address, authority := server(t, ok)
	file := filepath.Join(t.TempDir(), "admin.conf")
	kubeconfig(t, file, address, former)
	e := fileEndpoint(file)
	var untrusted *tls.CertificateVerificationError
	require.ErrorAs(t, e.probe(t.Context()), &untrusted)
	kubeconfig(t, file, address, authority)
	require.NoError(t, e.probe(t.Context()))
}

func TestWait_RetriesUntilReady(t *testing.T) {
	t.Parallel()
	statuses := []int{http.StatusUnauthorized, http.StatusInternalServerError, http.StatusOK}
	probes := 0
	address, authority := server(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "/readyz", r.URL.Path)
		w.WriteHeader(statuses[min(probes, 2)])
		probes++
	})
	file := filepath.Join(t.TempDir(), "admin.conf")
	reads := 0
	e := &endpoint{host: address, kubeconfig: func(context.Context) ([]byte, error) {
		if reads++; reads == 1 {
			return nil, errors.New("not yet")
		}
		kubeconfig(t, file, "localhost:1", authority)
		return os.ReadFile(file)
	}}
	require.NoError(t, e.wait(t.Context()))
	assert.Equal(t, 3, probes)
	assert.Equal(t, 3, reads, "expected one failed read, one successful read and a reload after the 401")
}

func TestWait_ReturnsLastErrorOnTimeout(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	err := fileEndpoint(filepath.Join(t.TempDir(), "none")).wait(ctx)
	require.ErrorIs(t, err, os.ErrNotExist)
	require.ErrorIs(t, err, context.DeadlineExceeded)

	broken := &endpoint{kubeconfig: func(context.Context) ([]byte, error) { return []byte("["), nil }}
	require.ErrorContains(t, broken.probe(t.Context()), "reading the kubeconfig")
}
