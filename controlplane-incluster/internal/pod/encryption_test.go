// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func TestSnapshot_ContainsNoPlainTextAfterAPurge(t *testing.T) {
	t.Parallel()
	member, dir, caKey := etcds.StartSingle(t, 32<<20), t.TempDir(), []byte(rand.Text())
	write := func(name string, content []byte) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	for _, purpose := range []pki.Purpose{pki.KubernetesCA, pki.FrontProxyCA, pki.ServiceAccount} {
		write(purpose.Files().Cert, nil)
		write(purpose.Files().Key, caKey)
	}
	config, err := sidecar.EtcdConfig(member.Endpoint, member.PKI)
	require.NoError(t, err)
	s := etcdsnapshot.Snapshotter{
		PKI: dir, Prefix: "/tiger", Volume: dir, Dir: "tiger", Work: dir, Report: dir + "/report", Clock: clock.RealClock{},
	}
	keys, err := encryption.Decide(encryption.Input{Generation: 1}, rand.Reader)
	require.NoError(t, err)
	leaks := func() (found []bool) {
		require.NoError(t, s.Take(t.Context(), config))
		require.NoError(t, etcdsnapshot.CheckRecord(s.Work, s.Prefix))
		content, err := os.ReadFile(filepath.Join(dir, etcdsnapshot.File))
		require.NoError(t, err)
		encode := base64.StdEncoding.AppendEncode
		for _, text := range [][]byte{[]byte("password"), encode(nil, caKey), encode(nil, keys.Keys[keys.WriteKey])} {
			found = append(found, bytes.Contains(content, text))
		}
		return found
	}
	_, err = member.Client.Put(t.Context(), "/tiger/secrets/a/b", "password")
	require.NoError(t, err)
	assert.Equal(t, []bool{true, true, false}, leaks())

	_, err = member.Client.Put(t.Context(), "/tiger/secrets/a/b", "k8s:enc:secretbox:v1:"+keys.WriteKey+":...")
	require.NoError(t, err)
	require.NoError(t, s.Take(t.Context(), config))
	require.ErrorContains(t, etcdsnapshot.CheckRecord(s.Work, s.Prefix), "would lack the encryption key")
	require.ErrorContains(
		t,
		rewrite.Purge(t.Context(), []*clientv3.Client{member.Client, member.Client}),
		"members are ready",
	)
	require.NoError(t, rewrite.Purge(t.Context(), []*clientv3.Client{member.Client}))
	key, _ := age.GenerateX25519Identity()
	other, _ := age.GenerateX25519Identity()
	s.AgeKeys = key.String()
	write(keys.WriteKey, keys.Keys[keys.WriteKey])
	assert.Equal(t, []bool{false, false, false}, leaks())
	assertRequiresKey(t, dir, key.String(), other.String())

	stored, err := member.Client.Get(t.Context(), snapshots.RecordKey)
	require.NoError(t, err)
	sealed, err := snapshots.RecordFormat().Decode(string(stored.Kvs[0].Value))
	require.NoError(t, err)
	_, err = sealed.Open(other.String())
	require.ErrorContains(t, err, "does not decrypt")
	opened, err := sealed.Open(other.String() + "\n" + key.String())
	require.NoError(t, err)
	assert.Equal(t, keys.Keys, encryption.KeysIn(opened.Keys))
	assert.Equal(t, caKey, opened.Pairs[pki.KubernetesCA].Key)
	sealed.Storage = "another"
	_, err = sealed.Open(key.String())
	require.ErrorContains(t, err, "another cluster")
}

// assertRequiresKey checks that the last snapshot in dir is only listed as readable while its age key is available.
func assertRequiresKey(t *testing.T, dir, key, other string) {
	t.Helper()
	info, err := snapshots.ReadInfo(dir)
	require.NoError(t, err)
	volume := snapshots.SealedVolume{Volume: snapshots.Volume(dir), Required: info.AgeKeyID}
	require.NoError(t, volume.Touch(t.Context(), info.Name+snapshots.VerifiedSuffix))
	for keys, want := range map[string]bool{key: true, other + "\n" + key: true, other: false, "": false} {
		volume.Available = snapshots.AgeKeyIDs(keys)
		readable, err := volume.Readable(t.Context(), info.Name)
		require.NoError(t, err)
		assert.Equal(t, want, readable)
	}
}
