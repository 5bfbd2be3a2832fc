// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
)

func TestSnapshot_WritesRecordAndMetadata(t *testing.T) {
	t.Parallel()
	member := etcds.StartSingle(t, 32<<20)
	_, err := member.Client.Put(t.Context(), "/tiger/registry/a", "1")
	require.NoError(t, err)
	dir := t.TempDir()
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	for _, purpose := range pki.Purposes() {
		pair, err := issuer.Pair(purpose)
		require.NoError(t, err)
		for name, content := range map[string][]byte{purpose.Files().Cert: pair.Cert, purpose.Files().Key: pair.Key} {
			path := filepath.Join(dir, "pki", name)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
			require.NoError(t, os.WriteFile(path, content, 0o600))
		}
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "storage"), []byte("uid"), 0o600))
	report := filepath.Join(dir, "report")
	for range 2 { // The second snapshot may get the same name.
		require.NoError(t, pod.Run(t.Context(), []string{
			"snapshot",
			"--endpoint=" + member.Endpoint,
			"--certificates=" + member.PKI,
			"--pki=" + filepath.Join(dir, "pki"),
			"--storage=" + filepath.Join(
				dir,
				"storage",
			),
			"--prefix=/tiger",
			"--volume=" + dir,
			"--dir=tiger",
			"--work=" + dir,
			"--report=" + report,
		}))
	}
	text, err := os.ReadFile(report)
	require.NoError(t, err)
	taken := snapshots.Info{}
	require.NoError(t, json.Unmarshal(text, &taken))
	assert.EqualValues(t, 2, taken.Keys)
	assert.Equal(t, "tiger", filepath.Dir(taken.Name))
	info, err := os.Stat(filepath.Join(dir, "snapshot.db"))
	require.NoError(t, err)
	assert.Equal(t, taken.Size, info.Size())

	stored, err := member.Client.Get(t.Context(), snapshots.RecordKey)
	require.NoError(t, err)
	assert.EqualValues(t, 1, stored.Kvs[0].Version, "an unchanged record must not be rewritten")
	saved := snapshots.Record{}
	require.NoError(t, json.Unmarshal(stored.Kvs[0].Value, &saved))
	assert.Equal(t, "uid", saved.Storage)
	assert.Len(t, saved.Pairs, 3)
	assert.NotContains(t, saved.Pairs, pki.EtcdCA)
}

func TestInstall_AcceptsOnlyOwnClusterData(t *testing.T) {
	t.Parallel()
	member := etcds.StartSingle(t, 32<<20)
	dir := t.TempDir()
	quota, image := int64(1<<20), ""
	restore := func(storage string) error {
		from := filepath.Join(dir, "restoring", "data")
		require.NoError(t, os.MkdirAll(filepath.Join(from, "member", "snap"), 0o700))
		stream, err := member.Client.Snapshot(t.Context())
		require.NoError(t, err)
		content, err := io.ReadAll(stream)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(from, "member", "snap", "db"), content, 0o600))
		return pod.RestoredData{
			Staging: filepath.Dir(from), To: filepath.Join(dir, "data"), Storage: storage, Snapshot: "lion/1.db", Quota: quota,
			EtcdImage: image,
		}.Install()
	}
	require.ErrorContains(t, restore(""), "contains no Kubernetes cluster")
	_, err := member.Client.Put(t.Context(), "/lion/namespaces/kube-system", "..uid-of-lion..")
	require.NoError(t, err)
	require.ErrorContains(t, restore("uid-of-tiger"), "belongs to another cluster")
	_, err = member.Client.Put(t.Context(), "/lion/secrets/a", string(make([]byte, quota)))
	require.NoError(t, err)
	require.ErrorContains(t, restore("uid-of-lion"), "persistence.size to at least 2Gi")
	assert.NoDirExists(t, filepath.Join(dir, "data"))
	quota *= 2
	image = "etcd:v3.5.0"
	require.ErrorContains(t, restore("uid-of-lion"), "cannot read data of etcd 3.")
	image = "etcd:v3.7.1"
	require.NoError(t, restore("uid-of-lion"))
	assert.NoDirExists(t, filepath.Join(dir, "restoring"))
	assert.FileExists(t, filepath.Join(dir, "data", "member", "snap", "db"))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "data")))
	require.NoError(t, restore(""), "a new cluster accepts any snapshot")
	since := filepath.Join(dir, "data", "since")
	require.NoError(t, os.WriteFile(since, nil, 0o600))
	require.NoError(t, restore(""), "the install must be idempotent")
	assert.FileExists(t, since)
	marker := filepath.Join(dir, "restored-from.json")
	require.NoError(t, os.WriteFile(marker, []byte(`{"v":2,"snapshot":"lion/1.db"}`), 0o600))
	require.ErrorIs(t, restore(""), record.ErrNewer)
	require.NoError(t, os.WriteFile(marker, []byte(`{"v":1,"snapshot":"lion/2.db"}`), 0o600))
	require.ErrorContains(t, restore(""), "already contains other data")
}
