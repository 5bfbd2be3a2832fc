// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
)

func TestDatabaseClaim(t *testing.T) {
	t.Parallel()
	const ownerKey = "/k0smotron.io/owner"
	member := etcds.StartSingle(t, 32<<20)
	token := instance.Hash("db other")
	for name, tc := range map[string]struct {
		owner, namespace, storage, adopt string
		rejected                         bool
	}{
		"New":                   {},
		"Restarted":             {owner: "own", namespace: "uid-1"},
		"ClaimedByOther":        {owner: "other", rejected: true},
		"LeftBehind":            {namespace: "uid-2", rejected: true},
		"Adopted":               {owner: "other", namespace: "uid-2", adopt: token},
		"TokenOfOtherDatabase":  {owner: "other", adopt: instance.Hash("clone other"), rejected: true},
		"Emptied":               {storage: "uid-1", rejected: true},
		"OtherDataDespiteToken": {owner: "other", namespace: "uid-2", storage: "uid-1", adopt: token, rejected: true},
		"OriginalOfClone":       {owner: "other", namespace: "uid-1", storage: "uid-1", rejected: true},
		"MigratedWithoutOwner":  {namespace: "uid-1", storage: "uid-1"},
		"EncryptedWithoutOwner": {namespace: "k8s:enc:", storage: "uid-1", rejected: true},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := member.Client.Delete(t.Context(), "/", clientv3.WithPrefix())
			require.NoError(t, err)
			for key, value := range map[string]string{ownerKey: tc.owner, "/registry/namespaces/kube-system": tc.namespace} {
				if value != "" {
					_, err = member.Client.Put(t.Context(), key, value)
					require.NoError(t, err)
				}
			}
			dir := t.TempDir()
			claim := sidecar.DatabaseClaim{Location: "db", Owner: "own", Storage: filepath.Join(dir, "storage")}
			require.NoError(t, os.WriteFile(claim.Storage, []byte(tc.storage), 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(dir, instance.KeyAdoptDatabase), []byte(tc.adopt), 0o600))
			if err = claim.Acquire(t.Context(), member.Client); tc.rejected {
				require.ErrorIs(t, err, sidecar.ErrStorageMismatch)
			} else {
				require.NoError(t, err)
			}
			stored, err := member.Client.Get(t.Context(), ownerKey)
			require.NoError(t, err)
			assert.Equal(t, !tc.rejected, len(stored.Kvs) == 1 && string(stored.Kvs[0].Value) == "own")
		})
	}
}
