// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"time"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// CertificatesLife is how long the certificates live that a k0s with this
// ClusterConfig document issues when it starts: a year, or less where
// spec.api.ca.certificatesExpireAfter says so.
func CertificateValidity(document map[string]any) time.Duration {
	life, err := time.ParseDuration(lookupAs[string](document, at("spec.api.ca.certificatesExpireAfter")))
	if err != nil || life <= 0 {
		return pki.LeafValidity
	}
	return min(life, pki.LeafValidity)
}
