// SPDX-License-Identifier: Apache-2.0

package importing

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"slices"

	"golang.org/x/crypto/nacl/secretbox"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// encryptionConfig contains the parts of an EncryptionConfiguration that determine which objects are readable.
type encryptionConfig struct {
	Resources []struct {
		Resources []string              `json:"resources"`
		Providers []map[string]provider `json:"providers"`
	} `json:"resources"`
}

type provider struct {
	Name string `json:"name"`
	Keys []struct {
		Name   string `json:"name"`
		Secret []byte `json:"secret"`
	} `json:"keys"`
}

func encryptionProblems(
	samples []snapshots.Sample, k0s desired.K0s, config k0sconfig.Config, contents desired.Contents,
) []string {
	var keys encryptionConfig
	if file := k0sconfig.Flags(config.NodeLocal, "api")["encryption-provider-config"]; file != "" {
		// The parser's error may quote a key.
		if text := k0s.MountedFile(file, contents); limits.CheckYAML(text) != nil || yaml.Unmarshal(text, &keys) != nil {
			return []string{file + " is not a valid EncryptionConfiguration (mount the source's file)"}
		}
	}
	var missing []string
	for _, sample := range samples {
		if !keys.reads(sample) {
			missing = append(missing, sample.Provider+":"+sample.Name+" for "+cmp.Or(sample.Resource, "other resources"))
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the encryption keys %.100q are missing or wrong (mount the source's "+
		"EncryptionConfiguration from a Secret with spec.mounts, and set api.extraArgs.encryption-provider-config in "+
		"spec.k0sConfig)", missing)}
}

// reads reports whether an API server with this configuration can read the sample.
func (c encryptionConfig) reads(sample snapshots.Sample) bool {
	var providers []map[string]provider
	for _, entry := range c.Resources {
		if slices.ContainsFunc(entry.Resources, func(name string) bool {
			other := name != "secrets" && name != "configmaps"
			return sample.Resource == "" && other || name == sample.Resource || name == "*." || name == "*.*"
		}) {
			providers = append(providers, entry.Providers...)
		}
	}
	if len(providers) == 0 {
		return sample.Provider == "identity"
	}
	return slices.ContainsFunc(providers, func(byType map[string]provider) bool {
		p, found := byType[sample.Provider]
		return found && p.reads(sample)
	})
}

func (p provider) reads(sample snapshots.Sample) bool {
	for _, key := range p.Keys {
		if key.Name == sample.Name && (len(sample.Ciphertext) == 0 || decrypts(key.Secret, sample)) {
			return true
		}
	}
	return len(p.Keys) == 0 && p.Name == sample.Name // Identity and KMS providers have no keys.
}

// decrypts implements the storage formats of the API server, whose own loader would also connect to KMS plugins.
func decrypts(key []byte, sample snapshots.Sample) bool {
	const boxKeySize, boxNonceSize = 32, 24
	data := sample.Ciphertext
	block, err := aes.NewCipher(key)
	switch {
	case err != nil || len(data) < 2*aes.BlockSize:
		return false
	case sample.Provider == "secretbox" && len(key) == boxKeySize:
		_, opened := secretbox.Open(nil, data[boxNonceSize:], (*[boxNonceSize]byte)(data), (*[boxKeySize]byte)(key))
		return opened
	case sample.Provider == "aesgcm":
		gcm, err := cipher.NewGCMWithRandomNonce(block)
		if err == nil {
			_, err = gcm.Open(nil, nil, data, []byte(sample.Path))
		}
		return err == nil
	}
	// aescbc is not authenticated, but objects start with a protobuf or JSON header.
	first := make([]byte, aes.BlockSize)
	cipher.NewCBCDecrypter(block, data[:aes.BlockSize]).CryptBlocks(first, data[aes.BlockSize:2*aes.BlockSize])
	return bytes.HasPrefix(first, []byte("k8s\x00")) || bytes.HasPrefix(first, []byte(`{"`))
}
