// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/clusterconfig"
)

func TestCheck_RejectsJoiningController(t *testing.T) {
	t.Parallel()
	caFiles, etcdFiles := []string{"pki/ca.crt", "pki/ca.key"}, []string{"etcd/member/snap/db"}
	for name, c := range map[string]struct {
		storage clusterconfig.Storage
		token   string
		files   []string
		joins   bool
	}{
		"no token":                      {storage: clusterconfig.Storage{Type: "etcd"}},
		"token":                         {storage: clusterconfig.Storage{Type: "etcd"}, token: "t", joins: true},
		"token and existing CAs":        {storage: clusterconfig.Storage{Type: "etcd"}, token: "t", files: caFiles, joins: true},
		"token and existing etcd data":  {storage: clusterconfig.Storage{Type: "etcd"}, token: "t", files: etcdFiles},
		"kine with a token":             {storage: clusterconfig.Storage{Type: "kine"}, token: "t", files: []string{"pki/ca.crt"}, joins: true},
		"kine with a token and its CAs": {storage: clusterconfig.Storage{Type: "kine"}, token: "t", files: caFiles},
		"external etcd with existing CAs": {
			storage: clusterconfig.Storage{Type: "etcd", Etcd: clusterconfig.Etcd{ExternalCluster: &clusterconfig.ExternalCluster{}}},
			token:   "t", files: caFiles,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for _, file := range c.files {
				require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700))
				require.NoError(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
			}
			options := controllerOptions{dataDir: dir, tokenFile: c.token}
			err := options.check(clusterconfig.Config{Spec: clusterconfig.Spec{Storage: c.storage}})
			if c.joins {
				require.ErrorContains(t, err, "cannot join a controller")
				assert.ErrorContains(t, err, "K0S_BINARY")
				return
			}
			require.NoError(t, err)
		})
	}
}
