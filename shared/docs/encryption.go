// SPDX-License-Identifier: Apache-2.0

package docs

// Sections about Secret encryption, for both kinds of control plane.
const (
	// EncryptionKeysMissing explains how to recover lost keys.
	EncryptionKeysMissing = BaseURL + "encryption/#keys-missing"
	// EncryptionSwitching explains how to change between generated keys and the user's own configuration.
	EncryptionSwitching = BaseURL + "kms/#switching-between-generated-keys-and-kms"
)
