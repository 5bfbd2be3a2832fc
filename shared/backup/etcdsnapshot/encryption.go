// SPDX-License-Identifier: Apache-2.0

package etcdsnapshot

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// seal adds the encryption keys to the record and encrypts it. Admission only permits a location without an age key
// after encryption was disabled.
func (s *Snapshotter) seal(cluster, stored snapshots.Record) (snapshots.Record, error) {
	files, err := os.ReadDir(s.PKI)
	contents := map[string][]byte{}
	for _, file := range files {
		if name := file.Name(); err == nil && encryption.Generation(name) > 0 {
			contents[name], err = os.ReadFile(filepath.Join(s.PKI, name)) //nolint:gosec // The path is from the pod template.
		}
	}
	if err != nil {
		return snapshots.Record{}, fmt.Errorf("reading the encryption keys: %w", err)
	}
	if len(contents) == 0 && !s.AlwaysSeal || s.AgeKeys == "" {
		return cluster, nil
	}
	cluster.Keys = encryption.KeysIn(contents)
	sealed, err := cluster.Seal(s.AgeKeys)
	if err == nil && s.opensTo(stored.Sealed, cluster) {
		sealed.Sealed = stored.Sealed // Each encryption has another result.
	}
	return sealed, err
}

// opensTo reports whether the current age key decrypts sealed to the keys of cluster.
func (s *Snapshotter) opensTo(sealed []byte, cluster snapshots.Record) bool {
	keys, err := snapshots.ParseAgeKeys(s.AgeKeys)
	if err != nil {
		return false
	}
	opened, err := snapshots.Record{Storage: cluster.Storage, Sealed: sealed}.OpenWith(keys.Identities[:1])
	return err == nil && reflect.DeepEqual(opened.Pairs, cluster.Pairs) &&
		maps.EqualFunc(opened.Keys, cluster.Keys, bytes.Equal)
}

func hashOf(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }

// CheckRecord returns an error unless the snapshot in the work directory contains the record that [Snapshotter.Take] has
// stored, and that record has the key of every Secret.
func CheckRecord(work, prefix string) error {
	info, err := snapshots.ReadInfo(work)
	if err != nil {
		return err
	}
	secrets, used, stored := []byte(path.Join("/", prefix, "secrets")+"/"), map[string]string{}, ""
	replay := func(_, value []byte) error {
		pair := mvccpb.KeyValue{}
		err := pair.Unmarshal(value)
		switch key := encryption.KeyOf(pair.Value); {
		case string(pair.Key) == snapshots.RecordKey:
			stored = string(pair.Value)
		case key != "" && bytes.HasPrefix(pair.Key, secrets):
			used[string(pair.Key)] = key
		default:
			delete(used, string(pair.Key))
		}
		return err
	}
	if err := ViewKeys(
		filepath.Join(work, File),
		func(keys *bbolt.Bucket) error { return keys.ForEach(replay) },
	); err != nil {
		return fmt.Errorf("reading the snapshot: %w", err)
	}
	if hashOf(stored) != info.RecordHash {
		return errors.New("another etcd client changed the key " + snapshots.RecordKey + " during the backup")
	}
	cluster, err := snapshots.RecordFormat().Decode(stored)
	for _, key := range used {
		if !slices.Contains(cluster.KeyNames, key) {
			return fmt.Errorf("the snapshot would lack the encryption key %q; wait until the condition %s reports a result, "+
				"and check that the backup location has an age key", key, encryption.SecretsEncryptedCondition)
		}
	}
	return err
}
