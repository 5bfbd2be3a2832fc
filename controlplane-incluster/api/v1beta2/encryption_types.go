// SPDX-License-Identifier: Apache-2.0

package v1beta2

// SecretsEncryptionSpec configures the encryption of the workload cluster's Secrets in its datastore.
type SecretsEncryptionSpec struct {
	// keyGeneration selects the key, which the provider generates. Start with 1, and raise it to rotate the key. Lowering
	// it has no effect.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=200
	KeyGeneration int32 `json:"keyGeneration,omitempty"`
}
