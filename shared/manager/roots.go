// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/x509roots/fallback/bundle"
	"k8s.io/client-go/util/cert"
)

// caBundleDir is where the Deployments mount the optional ConfigMap k0smotron-ca-bundle.
const caBundleDir = "/etc/k0smotron/ca-bundle"

// InstallRootCAs sets the CAs that verify servers without a CA of their own, such as github.com: Mozilla's root
// certificates, those of the system, and those in the ConfigMap k0smotron-ca-bundle. The images contain no certificates.
//
// Call it once, from a main package with the GODEBUG setting x509usefallbackroots=1. It returns an error if the
// ConfigMap contains anything other than PEM certificates.
func InstallRootCAs() error {
	pool, err := x509.SystemCertPool()
	if err != nil {
		return fmt.Errorf("reading the system's root certificates: %w", err)
	}
	if err := errors.Join(addPublicRoots(pool), addCABundle(pool, caBundleDir)); err != nil {
		return err
	}
	x509.SetFallbackRoots(pool)
	return nil
}

func addPublicRoots(pool *x509.CertPool) error {
	for root := range bundle.Roots() {
		certificate, err := x509.ParseCertificate(root.Certificate)
		if err != nil {
			return fmt.Errorf("parsing an embedded root certificate: %w", err)
		}
		pool.AddCertWithConstraint(certificate, root.Constraint)
	}
	return nil
}

func addCABundle(pool *x509.CertPool, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading the ConfigMap k0smotron-ca-bundle: %w", err)
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "..") {
			continue // The kubelet's directories for atomic updates.
		}
		certificates, err := cert.CertsFromFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return fmt.Errorf("key %q of the ConfigMap k0smotron-ca-bundle must contain PEM certificates: %w", entry.Name(), err)
		}
		for _, certificate := range certificates {
			pool.AddCert(certificate)
		}
	}
	return nil
}
