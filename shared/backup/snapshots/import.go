// SPDX-License-Identifier: Apache-2.0

package snapshots

import "strings"

// IsArchive reports whether a snapshot name refers to an archive from `k0s backup`, which is encrypted in a bucket.
func IsArchive(name string) bool {
	return strings.HasSuffix(strings.TrimSuffix(name, ".age"), ".tar.gz")
}

// Import describes the cluster in a `k0s backup` archive. The control plane must match it before k0s starts on the data.
type Import struct {
	// Minor is the minor version of k0s.
	Minor int `json:"minor"`
	// Network contains settings by their path below spec.network.
	Network map[string]string `json:"network"`
	// Issuer is the API server's service-account-issuer, or empty for the default.
	Issuer string `json:"issuer,omitempty"`
	// Charts are the names of the Helm charts in the k0s configuration.
	Charts []string `json:"charts,omitempty"`
	// Samples has an entry for each way in which objects are encrypted.
	Samples []Sample `json:"samples,omitempty"`
}

// Sample is an object that the API server must be able to read.
type Sample struct {
	// Resource is "secrets", "configmaps", or empty for any other resource.
	Resource string `json:"resource,omitempty"`
	// Provider is the type of the encryption provider, and Name is the name of its key or KMS plugin.
	Provider string `json:"provider"`
	Name     string `json:"name,omitempty"`
	// Path is the etcd key. Ciphertext is empty for an object that is large or not encrypted with a local key.
	Path       string `json:"path,omitempty"`
	Ciphertext []byte `json:"ciphertext,omitempty"`
}
