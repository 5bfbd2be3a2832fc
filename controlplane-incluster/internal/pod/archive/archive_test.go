// SPDX-License-Identifier: Apache-2.0

package archive_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/archive"
	"github.com/k0smotron/k0smotron/shared/backup/prepare"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	profile       = "configmaps/kube-system/worker-config-default-1."
	chart         = "helm.k0sproject.io/charts/kube-system/k0s-addon-chart-"
	clusterConfig = "k0s.k0sproject.io/clusterconfigs/kube-system/k0s"
	quota         = 2 << 20
	snapshotFile  = "etcd-snapshot.db"
)

// backup returns the files of an archive whose snapshot has the given keys and values, in that order.
func backup(t *testing.T, etcdVersion string, writes ...[2]string) fstest.MapFS {
	t.Helper()
	database, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, nil)
	require.NoError(t, err)
	defer func() { require.NoError(t, database.Close()) }()
	require.NoError(t, database.Update(func(tx *bbolt.Tx) error {
		keys, _ := tx.CreateBucket([]byte("key"))
		meta, _ := tx.CreateBucket([]byte("meta"))
		for i, write := range writes {
			value, _ := (&mvccpb.KeyValue{Key: []byte("/registry/" + write[0]), Value: []byte(write[1])}).Marshal()
			require.NoError(t, keys.Put([]byte{7: byte(i), 8: '_', 16: 0}, value))
		}
		return meta.Put([]byte("storageVersion"), []byte(etcdVersion))
	}))
	data, err := os.ReadFile(database.Path())
	require.NoError(t, err)
	sum := sha256.Sum256(data)
	files := fstest.MapFS{
		snapshotFile:         {Data: append(data, sum[:]...)},
		"config.yml":         {Data: []byte("spec: {network: {serviceCIDR: 10.1.0.0/16, provider: calico}}")},
		"manifests/a/b.yaml": {Data: []byte("spec: {}")},
	}
	for _, purpose := range pki.Purposes() {
		for _, name := range []string{purpose.Files().Cert, purpose.Files().Key} {
			files["pki/"+name] = &fstest.MapFile{Data: []byte(name)}
		}
	}
	return files
}

func pack(t *testing.T, files fstest.MapFS) []byte {
	t.Helper()
	var packed bytes.Buffer
	stream := gzip.NewWriter(&packed)
	entries := tar.NewWriter(stream)
	require.NoError(t, entries.AddFS(files))
	require.NoError(t, entries.Close())
	require.NoError(t, stream.Close())
	return packed.Bytes()
}

func convert(t *testing.T, packed []byte) (string, error) {
	t.Helper()
	from, to := filepath.Join(t.TempDir(), "backup.tar.gz"), filepath.Join(t.TempDir(), "new", "snapshot.db")
	require.NoError(t, os.WriteFile(from, packed, 0o600))
	return to, archive.Convert(from, to, "etcd:v3.6.14", quota)
}

func valuesOf(t *testing.T, snapshot string) map[string]string {
	t.Helper()
	values := map[string]string{}
	require.NoError(t, prepare.Edit(snapshot, func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(_, value []byte) error {
			var pair mvccpb.KeyValue
			require.NoError(t, pair.Unmarshal(value))
			values[string(pair.Key)] = string(pair.Value)
			return nil
		})
	}))
	return values
}

func TestConvert_DescribesCurrentObjects(t *testing.T) {
	t.Parallel()
	snapshot, err := convert(t, pack(t, backup(t, "3.6.0", [][2]string{
		{profile + "36", "-"},
		{profile + "35", "-"},
		{chart + "installed", "{}"},
		{chart + "deleted", "{}"},
		{chart + "deleted", ""},
		{"secrets/a/small", "k8s:enc:aescbc:v1:retired:x"},
		{"secrets/a/small", "k8s:enc:aescbc:v1:current:a:b"},
		{"secrets/a/large", "k8s:enc:aescbc:v1:current:abcd"},
		{"pods/a/b", "k8s:enc:kms:v2:vault:x"},
		{clusterConfig, "{}"},
		{clusterConfig, `{"spec":{"network":{"serviceCIDR":"10.96.0.0/12","calico":{"mode":"bird"}}}}`},
		{"services/endpoints/default/kubernetes", "-"},
		{"endpointslices/default/kubernetes", "-"},
		{"endpointslices/default/kubernetes-dashboard", "-"},
		{"autopilot.k0sproject.io/plans/autopilot", "{}"},
	}...)))
	require.NoError(t, err)
	values := valuesOf(t, snapshot)
	assert.Len(t, values, 9)
	assert.NotContains(t, values, "/registry/"+clusterConfig)
	record, err := snapshots.RecordFormat().Decode(values[snapshots.RecordKey])
	require.NoError(t, err)
	assert.Equal(t, "/registry", record.Prefix)
	assert.Len(t, record.Pairs, 3)
	assert.Equal(t, pki.Pair{Cert: []byte("ca.crt"), Key: []byte("ca.key")}, record.Pairs[pki.KubernetesCA])
	assert.Equal(t, 36, record.Import.Minor)
	assert.Equal(t, []string{"installed"}, record.Import.Charts)
	assert.Subset(t, record.Import.Network,
		map[string]string{"serviceCIDR": "10.1.0.0/16", "podCIDR": "10.244.0.0/16", "calico.mode": "bird"})
	assert.Equal(t, []snapshots.Sample{
		{Provider: "kms", Name: "vault"},
		{Resource: "configmaps", Provider: "identity"},
		{
			Resource:   "secrets",
			Provider:   "aescbc",
			Name:       "current",
			Path:       "/registry/secrets/a/small",
			Ciphertext: []byte("a:b"),
		},
	}, record.Import.Samples)
}

func TestConvert_OmitsSettingsOfEncryptedClusterConfig(t *testing.T) {
	t.Parallel()
	files := backup(t, "3.6.0", [2]string{profile + "36", "-"}, [2]string{clusterConfig, "k8s:enc:kms:v2:vault:x"})
	files["config.yml"].Data = []byte(`spec: {api: {extraArgs: {service-account-issuer: custom}},
  network: {nodeLocalLoadBalancing: {enabled: true}}}`)
	snapshot, err := convert(t, pack(t, files))
	require.NoError(t, err)
	record, err := snapshots.RecordFormat().Decode(valuesOf(t, snapshot)[snapshots.RecordKey])
	require.NoError(t, err)
	assert.Equal(t, "custom", record.Import.Issuer)
	assert.Equal(t, map[string]string{
		"serviceCIDR": "10.96.0.0/12", "clusterDomain": "cluster.local", "primaryAddressFamily": "IPv4",
		"nodeLocalLoadBalancing.enabled": "true",
	}, record.Import.Network)
}

func TestConvert_LimitsFiles(t *testing.T) {
	t.Parallel()
	with := func(name, content string) error {
		files := backup(t, "3.6.0", [2]string{profile + "36", "-"})
		files[name] = &fstest.MapFile{Data: []byte(content)}
		_, err := convert(t, pack(t, files))
		return err
	}
	aliases := "a: &a " + strings.Repeat("x", 400<<10) + "\nb: [" + strings.Repeat("*a,", 50) + "]"
	require.NoError(t, with("config.yml", ""))
	require.ErrorContains(t, with("config.yml", aliases), "no valid k0s configuration")
	require.ErrorContains(t, with("empty.yaml", ""), "second configuration")
	require.ErrorContains(t, with(snapshotFile, strings.Repeat("x", quota+1)), "the etcd quota is 2 MiB")
}

func TestConvert_RejectsUnusableArchives(t *testing.T) {
	t.Parallel()
	without := func(name string) []byte {
		files := backup(t, "3.6.0", [2]string{profile + "36", "-"})
		delete(files, name)
		return pack(t, files)
	}
	valid, damaged := without(""), backup(t, "3.6.0")
	damaged[snapshotFile].Data[100]++
	for message, packed := range map[string][]byte{
		"archive: EOF":               nil,
		"unexpected EOF":             valid[:len(valid)-4],
		"checksum does not match":    pack(t, damaged),
		"has no etcd-snapshot.db":    without(snapshotFile),
		"no valid k0s configuration": without("config.yml"),
		"pki/sa.key":                 without("pki/sa.key"),
		"no default worker profile":  pack(t, backup(t, "3.6.0")),
		"data of etcd 3.7.0":         pack(t, backup(t, "3.7.0")),
	} {
		_, err := convert(t, packed)
		assert.ErrorContains(t, err, message)
	}
}

func TestConvert_WritesOnlyTheSnapshot(t *testing.T) {
	t.Parallel()
	victim := filepath.Join(t.TempDir(), "victim")
	var packed bytes.Buffer
	stream := gzip.NewWriter(&packed)
	entries := tar.NewWriter(stream)
	for _, header := range []*tar.Header{
		{Name: victim}, {Name: "../outside"}, {Name: snapshotFile, Typeflag: tar.TypeSymlink, Linkname: victim},
	} {
		require.NoError(t, entries.WriteHeader(header))
	}
	require.NoError(t, entries.AddFS(backup(t, "3.6.0", [2]string{profile + "36", "-"})))
	require.NoError(t, entries.Close())
	require.NoError(t, stream.Close())

	snapshot, err := convert(t, packed.Bytes())
	require.NoError(t, err)
	assert.NoFileExists(t, victim)
	for _, dir := range []string{filepath.Dir(snapshot), filepath.Dir(filepath.Dir(snapshot))} {
		files, err := os.ReadDir(dir)
		require.NoError(t, err)
		assert.Len(t, files, 1, dir)
	}
}
