// SPDX-License-Identifier: Apache-2.0

// Package issuers simulates a company PKI that issues CAs as cert-manager does. It does not use package pki.
package issuers

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Certificate is a CA certificate for the host name localhost, so it can also act as a TLS client or server.
type Certificate struct {
	*x509.Certificate

	// Key is the private key.
	Key crypto.Signer
	// PEM is the certificate alone. Issuers contains its issuers, including the root.
	PEM, Issuers []byte
}

// Intermediate returns an issuing CA below a new root.
func Intermediate(t testing.TB, now time.Time) Certificate {
	t.Helper()
	return Certificate{}.Issue(t, "Example Root", nil, now).Issue(t, "Example Issuing", nil, now)
}

// Issue signs a certificate that is valid for five years. If key is nil, it generates an ECDSA key.
func (c Certificate) Issue(t testing.TB, name string, key crypto.Signer, now time.Time) Certificate {
	t.Helper()
	if key == nil {
		generated, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
		require.NoError(t, err)
		key = generated
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{"localhost"}, NotBefore: now, NotAfter: now.AddDate(5, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	if c.Key == nil {
		c.Certificate, c.Key = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, c.Certificate, key.Public(), c.Key)
	require.NoError(t, err)
	parsed, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return Certificate{
		Certificate: parsed, Key: key, Issuers: slices.Concat(c.PEM, c.Issuers),
		PEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
	}
}

// SecretData returns the certificate with its chain, and the key in PKCS #8 format.
func (c Certificate) SecretData(t testing.TB) map[string][]byte {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(c.Key)
	require.NoError(t, err)
	return map[string][]byte{
		"tls.crt": slices.Concat(c.PEM, c.Issuers), "ca.crt": c.Issuers,
		"tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}),
	}
}

// Peer returns a peer that presents the certificate with its chain.
func (c Certificate) Peer(t testing.TB, trusts []byte) Peer {
	t.Helper()
	data := c.SecretData(t)
	return Peer{Cert: data["tls.crt"], Key: data["tls.key"], Trusts: trusts}
}

// Peer is one side of a TLS connection. All fields are PEM.
type Peer struct{ Cert, Key, Trusts []byte }

func (p Peer) config(t testing.TB, now time.Time) *tls.Config {
	t.Helper()
	certificate, err := tls.X509KeyPair(p.Cert, p.Key)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	require.True(t, pool.AppendCertsFromPEM(p.Trusts))
	return &tls.Config{
		Certificates: []tls.Certificate{certificate}, RootCAs: pool, ClientCAs: pool, ServerName: "localhost",
		ClientAuth: tls.RequireAndVerifyClientCert, Time: func() time.Time { return now }, MinVersion: tls.VersionTLS12,
		// Send the certificate even if the server does not list its issuer.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil },
	}
}

// Handshake performs a mutual TLS handshake on the loopback interface, and returns the errors of both sides.
func Handshake(t testing.TB, now time.Time, client, server Peer) error {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	dialed, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	accepted, err := listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _ = errors.Join(dialed.Close(), accepted.Close()) })
	serving, done := tls.Server(accepted, server.config(t, now)), make(chan error, 1)
	go func() { done <- serving.HandshakeContext(t.Context()) }()
	err = tls.Client(dialed, client.config(t, now)).HandshakeContext(t.Context())
	return errors.Join(err, <-done)
}
