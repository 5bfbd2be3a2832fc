// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
)

func TestPrefixClaim_RejectsPrefixOfAnotherCluster(t *testing.T) {
	t.Parallel()
	member := etcds.StartSingle(t, 32<<20)
	dir := t.TempDir()
	storage := filepath.Join(dir, "storage")
	acquire := func(owner, prefix string) error {
		file := filepath.Join(dir, owner)
		require.NoError(t, os.WriteFile(file, []byte(owner), 0o600))
		claim := pod.PrefixClaim{
			Endpoints: []string{member.Endpoint}, CA: filepath.Join(member.PKI, etcd.FileCA),
			Cert: filepath.Join(member.PKI, etcd.FileServerCert), Key: filepath.Join(member.PKI, etcd.FileServerKey),
			Prefix: prefix, Storage: storage, Owner: file, Warnings: filepath.Join(dir, "warnings"),
		}
		return claim.Acquire(t.Context())
	}
	require.NoError(t, acquire("one", "/zoo/tiger"))
	assert.FileExists(t, filepath.Join(dir, "warnings"), "this etcd has no users")
	require.NoError(t, acquire("one", "/zoo/tiger"), "the claim must be idempotent")
	require.NoError(t, acquire("two", "/zoo/tig"), "a shorter name is a different prefix")
	require.ErrorContains(t, acquire("two", "/zoo/tiger"), "/zoo/tiger/ already contains data")
	owner, err := member.Client.Get(t.Context(), "/zoo/tiger/k0smotron.io/owner")
	require.NoError(t, err)
	require.Len(t, owner.Kvs, 1, "existing databases contain this key")
	assert.Equal(t, "one", string(owner.Kvs[0].Value))
	_, err = member.Client.Put(t.Context(), "/old/namespaces/kube-system", "..uid-of-old..")
	require.NoError(t, err)
	require.ErrorContains(t, acquire("two", "/old"), "/old/ already contains data")

	require.NoError(t, os.WriteFile(storage, []byte("uid-of-old"), 0o600))
	require.NoError(t, acquire("two", "/old"), "a matching storage ID needs no owner key")
	require.ErrorContains(t, acquire("two", "/elsewhere"), "/elsewhere/ has no data")
	require.NoError(t, os.WriteFile(storage, []byte("uid-of-new"), 0o600))
	assert.ErrorContains(t, acquire("two", "/old"), "the data of another cluster")
}
