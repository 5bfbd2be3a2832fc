// SPDX-License-Identifier: Apache-2.0

package etcdsnapshot

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// seal adds the encryption keys to the record and encrypts it. Admission only permits a location without an age key
// after encryption was disabled.
func (s *Snapshotter) seal(cluster snapshots.Record) (snapshots.Record, error) {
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
	if len(contents) == 0 || s.AgeKeys == "" {
		return cluster, nil
	}
	cluster.Keys = encryption.KeysIn(contents)
	return cluster.Seal(s.AgeKeys)
}

// checkKeys returns an error unless the record in a snapshot has the key of every Secret in it.
func checkKeys(file, prefix string) error {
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
	if err := ViewKeys(file, func(keys *bbolt.Bucket) error { return keys.ForEach(replay) }); err != nil {
		return fmt.Errorf("reading the snapshot: %w", err)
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
