// SPDX-License-Identifier: Apache-2.0

// Package encryption decides how the Secrets of a workload cluster are encrypted at rest. All providers use it, and it
// performs no I/O.
//
// Enabling encryption, rotating the key and disabling encryption are the same sequence:
//
//  1. Store a new key, and give it to every API server for reading (decide.go).
//  2. Store it as the write key, and give that setting to every API server (decide.go).
//  3. Rewrite all Secrets, and purge their old versions from etcd (status.go and package rewrite).
//
// Keys are only ever added. Copies of them can therefore be merged in any order, and a new API server can read every
// backup of its cluster.
package encryption

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// Flag is the API server flag that names the result of [Keys.Config].
	Flag = "encryption-provider-config"

	keySize   = 32
	keyPrefix = "key-"
	// valuePrefix precedes the name of the key in a stored Secret.
	valuePrefix = "k8s:enc:secretbox:v1:"
)

// Keys are secretbox keys by name. A name has the form key-<generation>-<checksum>.
type Keys map[string][]byte

// KeysIn returns the keys among the entries of Secrets. It ignores an entry that does not match its checksum.
func KeysIn(copies ...map[string][]byte) Keys {
	keys := Keys{}
	for _, entries := range copies {
		for name, key := range entries {
			if len(key) == keySize && name == keyName(Generation(name), key) {
				keys[name] = key
			}
		}
	}
	return keys
}

func keyName(generation int32, key []byte) string {
	return fmt.Sprintf("%s%d-%.4x", keyPrefix, generation, sha256.Sum256(key))
}

// Generation returns the generation in the name of a key, or 0 for any other name.
func Generation(name string) int32 {
	rest, isKey := strings.CutPrefix(name, keyPrefix)
	number, checksum, _ := strings.Cut(rest, "-")
	generation, err := strconv.ParseInt(number, 10, 32)
	if !isKey || err != nil || len(checksum) != 8 {
		return 0
	}
	return int32(generation)
}

// KeyOf returns the name of the generated key that a value in etcd is encrypted with, or "".
func KeyOf(value []byte) string {
	rest, encrypted := strings.CutPrefix(string(value[:min(len(value), 64)]), valuePrefix)
	if name, _, _ := strings.Cut(rest, ":"); encrypted && Generation(name) > 0 {
		return name
	}
	return ""
}

// Names returns the names, oldest first.
func (k Keys) Names() []string {
	return slices.SortedFunc(maps.Keys(k), func(a, b string) int {
		return cmp.Or(cmp.Compare(Generation(a), Generation(b)), cmp.Compare(a, b))
	})
}

// Lacking returns the sorted names for which there is no key.
func (k Keys) Lacking(names []string) []string {
	unique := slices.Compact(slices.Sorted(slices.Values(names)))
	return slices.DeleteFunc(unique, func(name string) bool { return k[name] != nil })
}

func (k Keys) newest() string {
	if len(k) == 0 {
		return ""
	}
	return k.Names()[len(k)-1]
}

func (k Keys) generate(generation int32, random io.Reader) error {
	key := make([]byte, keySize)
	if _, err := io.ReadFull(random, key); err != nil {
		return fmt.Errorf("generating an encryption key: %w", err)
	}
	k[keyName(generation, key)] = key
	return nil
}

// Setup is the configuration of an API server, without key material. Every API server also reads plain text.
type Setup struct {
	// Keys are the names of the keys that it can read.
	Keys []string
	// WriteKey is one of Keys, or "" for plain text.
	WriteKey string
}

// Config returns the EncryptionConfiguration for a setup with at least one key. k must contain all of its keys.
func (k Keys) Config(setup Setup) []byte {
	const plain = "  - identity: {}\n"
	names := slices.Clone(setup.Keys)
	if i := slices.Index(names, setup.WriteKey); i > 0 { // The API server writes with the first key of the first provider.
		names[0], names[i] = names[i], names[0]
	}
	secretbox := []byte("  - secretbox:\n      keys:\n")
	for _, name := range names {
		secretbox = fmt.Appendf(
			secretbox,
			"      - {name: %s, secret: %q}\n",
			name,
			base64.StdEncoding.EncodeToString(k[name]),
		)
	}
	providers := string(secretbox) + plain
	if setup.WriteKey == "" {
		providers = plain + string(secretbox)
	}
	return []byte("apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n" +
		"resources:\n- resources: [secrets]\n  providers:\n" + providers)
}
