// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"time"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// CertificateValidity returns the validity period of the certificates that k0s issues at startup: one year, or
// spec.api.ca.certificatesExpireAfter if that is shorter.
func CertificateValidity(document map[string]any) time.Duration {
	validity, err := time.ParseDuration(lookupAs[string](document, at("spec.api.ca.certificatesExpireAfter")))
	if err != nil || validity <= 0 {
		return pki.LeafValidity
	}
	return min(validity, pki.LeafValidity)
}
