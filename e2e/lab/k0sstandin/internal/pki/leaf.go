// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"slices"

	shared "github.com/k0smotron/k0smotron/shared/pki"
)

// Request describes a leaf certificate to issue.
type Request struct {
	Name         string
	CommonName   string
	Organization string
	Hosts        []string
	Owner        int
}

func (r Request) leaf() shared.Leaf {
	leaf := shared.Leaf{
		CommonName: r.CommonName, SANs: r.Hosts,
		Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if r.Organization != "" {
		leaf.Organization = []string{r.Organization}
	}
	return leaf
}

// EnsureLeaf issues a leaf certificate. An existing certificate is kept if k0s does not manage its issuer.
func (s Store) EnsureLeaf(authority shared.CA, request Request) (shared.Pair, error) {
	if kept, ok := s.unmanaged(authority, request.Name); ok {
		return kept, nil
	}
	pair, err := s.issuer().Issue(authority, request.leaf())
	if err != nil {
		return shared.Pair{}, err
	}
	key, crt := request.Name+".key", request.Name+".crt"
	err = errors.Join(s.write(key, pair.Key, KeyMode), s.write(crt, pair.Cert, CertMode),
		os.Chown(s.Path(key), request.Owner, -1), os.Chown(s.Path(crt), request.Owner, -1))
	return pair, err
}

// unmanaged returns the named certificate and true if its issuer is not a k0s CA. k0s never renews such certificates.
func (s Store) unmanaged(authority shared.CA, name string) (shared.Pair, bool) {
	cert, certErr := os.ReadFile(s.Path(name + ".crt"))
	key, keyErr := os.ReadFile(s.Path(name + ".key"))
	if certErr != nil || keyErr != nil {
		return shared.Pair{}, false
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return shared.Pair{}, false
	}
	managed := []string{authority.Certificate.Subject.CommonName}
	for _, purpose := range shared.Purposes() {
		managed = append(managed, purpose.CommonName())
	}
	return shared.Pair{Cert: cert, Key: key}, !slices.Contains(managed, pair.Leaf.Issuer.CommonName)
}
