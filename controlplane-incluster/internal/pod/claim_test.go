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

// TestClaim: of two clusters that would have their data in one place, the second is not started.
func TestClaim(t *testing.T) {
	t.Parallel()
	member := etcds.StartSingle(t, 32<<20)
	dir := t.TempDir()
	storage := filepath.Join(dir, "storage")
	take := func(owner, prefix string) error {
		file := filepath.Join(dir, owner)
		require.NoError(t, os.WriteFile(file, []byte(owner), 0o600))
		claim := pod.PrefixClaim{
			Endpoints: []string{member.Endpoint}, CA: filepath.Join(member.PKI, etcd.FileCA),
			Cert: filepath.Join(member.PKI, etcd.FileServerCert), Key: filepath.Join(member.PKI, etcd.FileServerKey),
			Prefix: prefix, Storage: storage, Owner: file,
		}
		return claim.Acquire(t.Context())
	}
	require.NoError(t, take("one", "/zoo/tiger"))
	require.NoError(t, take("one", "/zoo/tiger"), "a pod may start again")
	require.NoError(t, take("two", "/zoo/tig"), "that is another place")
	require.ErrorContains(t, take("two", "/zoo/tiger"), "there are data below /zoo/tiger/")
	_, err := member.Client.Put(t.Context(), "/old/namespaces/kube-system", "..uid-of-old..")
	require.NoError(t, err)
	require.ErrorContains(t, take("two", "/old"), "there are data below /old/")

	require.NoError(t, os.WriteFile(storage, []byte("uid-of-old"), 0o600))
	require.NoError(t, take("two", "/old"), "the data tell whose they are")
	require.ErrorContains(t, take("two", "/elsewhere"), "has no data below /elsewhere/")
	require.NoError(t, os.WriteFile(storage, []byte("uid-of-new"), 0o600))
	assert.ErrorContains(t, take("two", "/old"), "are those of another cluster")
}
