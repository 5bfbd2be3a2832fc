// SPDX-License-Identifier: Apache-2.0

package repository

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

func paths(t *testing.T) layout.Paths {
	t.Helper()
	dir := t.TempDir()
	return layout.Paths{State: filepath.Join(dir, "state"), Repo: filepath.Join(dir, "repo")}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, layout.Write(path, []byte(content), 0o600))
}

func TestFingerprint_TracksComponentsAndImage(t *testing.T) {
	t.Parallel()
	p := paths(t)
	provider := Provider{Label: "l", Version: "v1", Components: "c.yaml", Archive: "/images/a-1.tar"}
	file := filepath.Join(provider.Dir(p), "c.yaml")
	write(t, file, "kind: A")
	first, err := provider.Fingerprint(p)
	require.NoError(t, err)

	provider.Archive = "/elsewhere/a-2.tar"
	rebuilt, err := provider.Fingerprint(p)
	require.NoError(t, err)
	assert.Equal(t, Fingerprint{Components: first.Components, Image: "a-2.tar"}, rebuilt)

	write(t, file, "kind: B")
	other, err := provider.Fingerprint(p)
	require.NoError(t, err)
	assert.NotEqual(t, first.Components, other.Components)
}

func TestNames(t *testing.T) {
	t.Parallel()
	providers := []Provider{
		{
			Name: "z",
			Type: "ControlPlaneProvider",
		},
		{Name: "a", Type: "ControlPlaneProvider"},
		{Name: "c", Type: "CoreProvider"},
	}
	assert.Equal(t, []string{"a", "z"}, Names(providers, "ControlPlaneProvider"))
	assert.Equal(t, []string{"-"}, Names(providers, "BootstrapProvider"), "clusterctl must not default to kubeadm")
}

func TestWriteConfig(t *testing.T) {
	t.Parallel()
	p := paths(t)
	require.NoError(t, WriteConfig(p, []Provider{
		{Name: "lab", Type: "InfrastructureProvider", Label: "infrastructure-lab", Components: "c.yaml"},
	}))
	content, err := os.ReadFile(p.ClusterctlConfig())
	require.NoError(t, err)
	var config map[string]any
	require.NoError(t, yaml.Unmarshal(content, &config))
	assert.Equal(t, map[string]any{
		"cert-manager":     map[string]any{"externallyProvisioned": "true"}, // clusterctl requires strings.
		"CLUSTER_TOPOLOGY": "true", "K0SMOTRON_JOIN_TIMEOUT": "6m",
		"EXP_RUNTIME_SDK": "true", "EXP_IN_PLACE_UPDATES": "true",
		"providers": []any{map[string]any{
			"name": "lab", "type": "InfrastructureProvider",
			"url": "file://" + p.Repository() + "/infrastructure-lab/latest/c.yaml",
		}},
	}, config)
}
