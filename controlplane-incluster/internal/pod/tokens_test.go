// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
)

func TestInstall_RevokesOnlyJoinTokens(t *testing.T) {
	t.Parallel()
	member, dir := etcds.StartSingle(t, 32<<20), t.TempDir()
	const token, database = "/secrets/kube-system/bootstrap-token-abc123", "data/member/snap/db"
	for key, value := range map[string]string{
		token: "revoked", "/namespaces/kube-system": "retained", "/example.org" + token: "retained",
		"/secrets/default/bootstrap-token-abc123": "retained", "/autopilot.k0sproject.io/plans/autopilot": "obsolete",
	} {
		for range 2 { // Removing only the latest revision would bring back the previous one.
			_, err := member.Client.Put(t.Context(), "/lion"+key, value)
			require.NoError(t, err)
		}
	}
	stream, err := member.Client.Snapshot(t.Context())
	require.NoError(t, err)
	content, err := io.ReadAll(stream)
	require.NoError(t, err)
	data := pod.RestoredData{Staging: dir + "/staging", To: dir + "/data", Quota: 1 << 20, RevokeTokens: true}
	require.NoError(t, os.MkdirAll(filepath.Join(data.Staging, filepath.Dir(database)), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(data.Staging, database), content, 0o600))
	require.NoError(t, data.Install())

	installed, err := bbolt.Open(filepath.Join(dir, database), 0o600, nil)
	require.NoError(t, err)
	require.NoError(t, installed.View(func(tx *bbolt.Tx) error {
		require.Equal(t, 6, tx.Bucket([]byte("key")).Stats().KeyN)
		return tx.Bucket([]byte("key")).ForEach(func(_, value []byte) error {
			require.Contains(t, string(value), "retained")
			return nil
		})
	}))
	require.NoError(t, installed.Close())
}
