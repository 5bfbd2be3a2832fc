// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"bytes"
	"errors"
	"regexp"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// obsoleteKey matches any prefix without a dot in its last element, which would be the group of a custom resource.
var obsoleteKey = regexp.MustCompile(
	`^(/[^/]+|.*/[^/.]+)/(secrets/kube-system/bootstrap-token-[a-z0-9]{6}|autopilot\.k0sproject\.io/plans/[^/]+)$`)

// revokeTokens removes every revision of the bootstrap token Secrets from a restored database. Its history is marked as
// compacted, so no client can notice the gaps. Keys are not encrypted, even if Secrets are. It also removes
// autopilot Plans, which would repeat an update of the workers.
func revokeTokens(path string) error {
	database, err := bbolt.Open(path, modeFile, nil)
	if err != nil {
		return err
	}
	err = database.Update(func(tx *bbolt.Tx) error {
		keys, revisions := tx.Bucket([]byte("key")), [][]byte{}
		err := keys.ForEach(func(revision, value []byte) error {
			pair := mvccpb.KeyValue{}
			err := pair.Unmarshal(value)
			if obsoleteKey.Match(pair.Key) {
				revisions = append(revisions, bytes.Clone(revision))
			}
			return err
		})
		for _, revision := range revisions {
			err = errors.Join(err, keys.Delete(revision))
		}
		return err
	})
	return errors.Join(err, database.Close())
}
