// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"maps"

	"github.com/k0smotron/k0smotron/shared/encryption"
)

// RoleEncryption is the role of the Secret with the encryption keys.
const RoleEncryption Role = "encryption"

// fileEncryption has the suffix of a private key, so that it gets the same mode.
const fileEncryption = "encryption-config.key"

// addEncryptionFiles adds the configuration of the API server, and the spare copy of the keys, which backups also read.
func (k K0s) addEncryptionFiles(files map[string][]byte) {
	if len(k.Encryption.Keys) > 0 {
		maps.Copy(files, k.Encryption.Spare())
		files[fileEncryption] = k.Encryption.Keys.Config(k.Encryption.Setup())
	}
}

// usesGeneratedKeys is false if the user has replaced the generated keys with their own configuration.
func (k K0s) usesGeneratedKeys() bool {
	return len(k.Encryption.Keys) > 0 && !encryption.Spec{K0sConfig: k.Settings.K0sConfig.Raw}.HasOwnConfig()
}
