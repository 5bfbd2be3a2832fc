// SPDX-License-Identifier: Apache-2.0

package machines

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

func TestManifests_RendersCompleteClusters(t *testing.T) {
	workers := []string{"MachineDeployment", "K0sWorkerConfigTemplate", "LabMachineTemplate"}
	for dir, want := range map[string][]string{
		"demo":     append([]string{"Cluster", "LabCluster", "K0smotronControlPlane"}, workers...),
		"machines": append([]string{"Cluster", "LabCluster", "K0sControlPlane", "LabMachineTemplate"}, workers...),
	} {
		t.Run(dir, func(t *testing.T) {
			rendered, err := Manifests(preparedLab(t), "../../testdata/"+dir)
			require.NoError(t, err)
			sum := sha256.Sum256([]byte("k0s"))
			assert.Contains(t, rendered, `sha256: "`+hex.EncodeToString(sum[:])+`"`)
			assert.Contains(t, rendered, "arch: "+layout.Arch())
			assert.NotContains(t, rendered, "${")

			var kinds []string
			for document := range strings.SplitSeq(rendered, "---\n") {
				var object struct{ Kind string }
				require.NoError(t, yaml.Unmarshal([]byte(document), &object))
				kinds = append(kinds, object.Kind)
			}
			assert.ElementsMatch(t, want, kinds)
		})
	}
}

func TestWorkerManifests_MatchDemo(t *testing.T) {
	demo, err := os.ReadFile("../../testdata/demo/workers.yaml")
	require.NoError(t, err)
	machines, err := os.ReadFile("../../testdata/machines/workers.yaml")
	require.NoError(t, err)
	assert.Equal(t, string(demo), string(machines))
}

func TestManifests_RejectsInvalidInput(t *testing.T) {
	p := preparedLab(t)
	_, err := Manifests(p, t.TempDir())
	require.ErrorContains(t, err, "no manifests found in")

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.yaml"), []byte("a: ${ARCH}\nb: ${SECRET}\n"), 0o600))
	_, err = Manifests(p, dir)
	require.ErrorContains(t, err, "unknown variables: SECRET")

	_, err = Manifests(layout.Paths{State: t.TempDir()}, dir)
	require.ErrorIs(t, err, os.ErrNotExist)
}

// preparedLab writes an agent configuration whose k0s binary contains the text "k0s".
func preparedLab(t *testing.T) layout.Paths {
	t.Helper()
	p := layout.Paths{State: t.TempDir(), Run: t.TempDir()}
	binary := filepath.Join(t.TempDir(), "k0s")
	require.NoError(t, os.WriteFile(binary, []byte("k0s"), 0o600))
	require.NoError(
		t,
		writeConfig(p, newAgentConfig(p, k0s.Binary{Version: k0s.Version, Path: binary}, "/rootfs", "/images.tar")),
	)
	return p
}
