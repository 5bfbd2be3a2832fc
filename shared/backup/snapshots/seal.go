// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"filippo.io/age"
)

// AgeKeys are the user's keys for a backup location.
type AgeKeys struct {
	// Recipient encrypts new data. Identities includes the previous keys, to decrypt older data.
	Recipient  age.Recipient
	Identities []age.Identity
}

// ParseAgeKeys parses one age-keygen key per line. The first key is used for encryption.
func ParseAgeKeys(text string) (AgeKeys, error) {
	// The parser's error may contain the key.
	if identities, err := age.ParseIdentities(strings.NewReader(strings.TrimSpace(text))); err == nil {
		if recipient := recipientOf(identities[0]); recipient != nil {
			return AgeKeys{Recipient: recipient, Identities: identities}, nil
		}
	}
	return AgeKeys{}, errors.New(
		"encryption-key must contain the output of age-keygen: a line that starts with AGE-SECRET-KEY-1")
}

// AgeKeyIDs returns a hash of the public part of each key in text, or nothing if text is invalid.
func AgeKeyIDs(text string) []string {
	keys, _ := ParseAgeKeys(text)
	ids := make([]string, len(keys.Identities))
	for i, identity := range keys.Identities {
		ids[i] = fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, recipientOf(identity))))
	}
	return ids
}

func recipientOf(identity age.Identity) age.Recipient {
	switch key := identity.(type) {
	case *age.X25519Identity:
		return key.Recipient()
	case *age.HybridIdentity:
		return key.Recipient()
	}
	return nil
}

// Seal returns a record in which Pairs and Keys are encrypted with the first of ageKeys.
func (r Record) Seal(ageKeys string) (Record, error) {
	keys, err := ParseAgeKeys(ageKeys)
	if err != nil {
		return Record{}, err
	}
	var sealed bytes.Buffer
	writer, err := age.Encrypt(&sealed, keys.Recipient)
	if err == nil {
		_, err = io.WriteString(writer, RecordFormat().Encode(r))
		err = errors.Join(err, writer.Close())
	}
	if err != nil {
		return Record{}, fmt.Errorf("encrypting the cluster's keys: %w", err)
	}
	r.Sealed, r.KeyNames = sealed.Bytes(), slices.Sorted(maps.Keys(r.Keys))
	r.Pairs, r.Keys = nil, nil
	return r, nil
}

// Open reverses [Record.Seal]. With an error, it returns the record that is still sealed.
func (r Record) Open(ageKeys string) (Record, error) {
	keys, err := ParseAgeKeys(ageKeys)
	if err != nil {
		return r, err
	}
	return r.OpenWith(keys.Identities)
}

// OpenWith is like [Record.Open]. It discards Keys that are not sealed, because anyone with access to etcd can write them.
func (r Record) OpenWith(identities []age.Identity) (Record, error) {
	if r.Keys = nil; len(r.Sealed) == 0 {
		return r, nil
	}
	var text []byte
	reader, err := age.Decrypt(bytes.NewReader(r.Sealed), identities...)
	if err == nil {
		text, err = io.ReadAll(reader)
	}
	if err != nil {
		return r, errors.New("encryption-key does not decrypt the keys in the snapshot; add the age key that was " +
			"configured when the snapshot was taken")
	}
	opened, err := RecordFormat().Decode(string(text))
	if err == nil && opened.Storage != r.Storage { // Several clusters can share an age key.
		err = errors.New("the keys in the snapshot belong to another cluster")
	}
	if err == nil {
		r.Pairs, r.Keys, r.Sealed, r.KeyNames = opened.Pairs, opened.Keys, nil, slices.Sorted(maps.Keys(opened.Keys))
	}
	return r, err
}
