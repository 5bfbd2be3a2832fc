// SPDX-License-Identifier: Apache-2.0

// Package credentials writes the certificates and kubeconfigs of the lab's management cluster. Existing certificates
// and keys are reused.
package credentials

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Subject is the identity in a certificate.
type Subject struct {
	Name   string
	Groups []string
	// Hosts lists the DNS names and IP addresses of a server certificate. It is empty for a client certificate.
	Hosts []string
}

func (s Subject) leaf() pki.Leaf {
	usage := x509.ExtKeyUsageClientAuth
	if len(s.Hosts) > 0 {
		usage = x509.ExtKeyUsageServerAuth
	}
	return pki.Leaf{CommonName: s.Name, Organization: s.Groups, SANs: s.Hosts, Usages: []x509.ExtKeyUsage{usage}}
}

// Authority is a CA that stores its certificates in a directory.
type Authority struct {
	dir    string
	issuer pki.Issuer
	ca     pki.CA
}

// Load reads the CA in dir, creating it if necessary.
func Load(dir string, c clock.PassiveClock) (*Authority, error) {
	a := &Authority{dir: dir, issuer: pki.Issuer{Clock: c, Random: rand.Reader}}
	if err := a.ensure("ca", func() (pki.Pair, error) { return a.issuer.Pair(pki.KubernetesCA) }); err != nil {
		return nil, err
	}
	certificate, err := os.ReadFile(a.CAFile())
	if err != nil {
		return nil, fmt.Errorf("reading the certificate authority: %w", err)
	}
	key, err := os.ReadFile(a.KeyFile("ca"))
	if err != nil {
		return nil, fmt.Errorf("reading the certificate authority: %w", err)
	}
	a.ca, err = pki.ParseCA(pki.Pair{Cert: certificate, Key: key})
	return a, err
}

// CertFile returns the path of the named certificate.
func (a *Authority) CertFile(name string) string { return filepath.Join(a.dir, name+".crt") }

// KeyFile returns the path of the named private key.
func (a *Authority) KeyFile(name string) string { return filepath.Join(a.dir, name+".key") }

// CAFile returns the path of the CA certificate.
func (a *Authority) CAFile() string { return a.CertFile("ca") }

// Ensure issues the named certificate and key unless they exist.
func (a *Authority) Ensure(name string, s Subject) error {
	return a.ensure(name, func() (pki.Pair, error) { return a.issuer.Issue(a.ca, s.leaf()) })
}

// EnsureKeys generates the named key pair for signing ServiceAccount tokens unless it exists.
func (a *Authority) EnsureKeys(name string) error {
	return a.ensure(name, func() (pki.Pair, error) { return a.issuer.Pair(pki.ServiceAccount) })
}

// ensure writes the key last, so an existing key implies a complete pair.
func (a *Authority) ensure(name string, issue func() (pki.Pair, error)) error {
	if _, err := os.Stat(a.KeyFile(name)); err == nil {
		return nil
	}
	pair, err := issue()
	if err != nil {
		return fmt.Errorf("generating credentials for %s: %w", name, err)
	}
	return errors.Join(
		layout.Write(a.CertFile(name), pair.Cert, 0o644), layout.Write(a.KeyFile(name), pair.Key, 0o600),
	)
}
