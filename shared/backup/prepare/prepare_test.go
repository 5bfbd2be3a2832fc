// SPDX-License-Identifier: Apache-2.0

package prepare_test

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"

	"github.com/k0smotron/k0smotron/shared/backup/prepare"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

const (
	identity = `{"v":1,"storage":"uid","prefix":"/registry"}`
	leader   = "/registry/leases/kube-node-lease/k0s-endpoint-reconciler"
	crd      = "/registry/apiextensions.k8s.io/customresourcedefinitions/etcdmembers.etcd.k0sproject.io"
)

func target() prepare.Target {
	return prepare.Target{Storage: "uid", Prefix: "/registry", Now: time.Unix(1_900_000_000, 0)}
}

// snapshot returns a file with one revision for each key and value.
func snapshot(t *testing.T, writes ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "snapshot.db")
	database, err := bbolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	require.NoError(t, database.Update(func(tx *bbolt.Tx) error {
		keys, err := tx.CreateBucket([]byte("key"))
		require.NoError(t, err)
		for i := 0; i < len(writes); i += 2 {
			value, err := (&mvccpb.KeyValue{Key: []byte(writes[i]), Value: []byte(writes[i+1])}).Marshal()
			require.NoError(t, err)
			require.NoError(t, keys.Put([]byte{7: byte(i), 8: '_', 16: 0}, value))
		}
		_, err = tx.CreateBucket([]byte("meta"))
		return err
	}))
	require.NoError(t, database.Close())
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	sum := sha256.Sum256(content)
	require.NoError(t, os.WriteFile(path, append(content, sum[:]...), 0o600))
	return path
}

// read returns the latest values and the compacted revision.
func read(t *testing.T, path string) (values map[string]string, compacted uint64) {
	t.Helper()
	database, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	require.NoError(t, err)
	values = map[string]string{}
	require.NoError(t, database.View(func(tx *bbolt.Tx) error {
		compacted = binary.BigEndian.Uint64(tx.Bucket([]byte("meta")).Get([]byte("scheduledCompactRev")))
		return tx.Bucket([]byte("key")).ForEach(func(_, value []byte) error {
			pair := mvccpb.KeyValue{}
			err := pair.Unmarshal(value)
			values[string(pair.Key)] = string(pair.Value)
			return err
		})
	}))
	require.NoError(t, database.Close())
	delete(values, "")
	return values, compacted
}

func encode(object runtime.Object) string {
	return runtime.EncodeOrDie(protobuf.NewSerializer(nil, nil), object)
}

func TestSnapshot_RemovesOnlyObsoleteState(t *testing.T) {
	t.Parallel()
	worker, controller := encode(&corev1.Node{}), encode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Labels: map[string]string{"node.k0sproject.io/role": "control-plane"},
	}})
	path := snapshot(t, snapshots.RecordKey, identity,
		"/registry/secrets/default/bootstrap-token-a", "kept", "/registry/secrets/kube-system/bootstrap-token-a", "token",
		"/registry/minions/a", worker, "/registry/minions/a", controller,
		"/registry/minions/b", controller, "/registry/minions/b", worker,
		"/registry/autopilot.k0sproject.io/controlnodes/a", `{"status":{"k0sVersion":"v1.35.5+k0s.0"}}`,
		"/registry/autopilot.k0sproject.io/controlnodes/a", `{"status":{"k0sVersion":"v1.36.3+k0s.2"}}`,
		"/registry/autopilot.k0sproject.io/plans/autopilot", "{}", "/registry/etcd.k0sproject.io/etcdmembers/a", "{}",
		"/registry/leases/kube-node-lease/k0s-ctrl-a", "lease", leader, encode(&coordinationv1.Lease{}),
		crd, `{"kind":"A","metadata":{"annotations":{"k0smotron-remove":"10.0.0.1","other":"kept"}}}`)
	record, err := prepare.Snapshot(path, target())
	require.NoError(t, err)
	assert.Equal(t, "uid", record.Storage)

	values, compacted := read(t, path)
	assert.EqualValues(t, target().Now.UnixMicro(), compacted)
	assert.ElementsMatch(t,
		[]string{snapshots.RecordKey, "/registry/secrets/default/bootstrap-token-a", "/registry/minions/b", leader, crd},
		slices.Collect(maps.Keys(values)))
	assert.JSONEq(t, `{"kind":"A","metadata":{"annotations":{"other":"kept"}}}`, values[crd])
	assert.Equal(t, encode(&coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{
		HolderIdentity: new("k0smotron-restore"), LeaseDurationSeconds: new(int32(60)),
	}}), values[leader])
	_, err = prepare.Snapshot(path, prepare.Target{Prefix: "/registry"})
	require.NoError(t, err, "the result must have a valid hash, and a new cluster must accept it")
}

func TestSnapshot_RejectsUnusableSnapshots(t *testing.T) {
	t.Parallel()
	truncated := snapshot(t, snapshots.RecordKey, identity)
	require.NoError(t, os.Truncate(truncated, 8192))
	for message, path := range map[string]string{
		"is damaged":                 truncated,
		"does not identify":          snapshot(t),
		"belongs to another cluster": snapshot(t, snapshots.RecordKey, `{"v":1,"storage":"other","prefix":"/registry"}`),
		"would serve an empty":       snapshot(t, snapshots.RecordKey, `{"v":1,"storage":"uid","prefix":"/tiger"}`),
		"a newer release":            snapshot(t, snapshots.RecordKey, `{"v":99}`),
	} {
		_, err := prepare.Snapshot(path, target())
		assert.ErrorContains(t, err, message)
	}
}
