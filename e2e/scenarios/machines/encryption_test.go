// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
)

// TestEncryption rotates the key of a cluster with one controller. It then deletes the cluster, and restores a snapshot
// from before the rotation.
func TestEncryption(t *testing.T) {
	runInParallel(t, 12*time.Minute)
	const value = "known-secret-value"
	f := &restoreFixture{bucket: lab.StartOwnBucket(t, "encrypted-backups", 8487), dir: t.TempDir()}
	cluster := lab.CreateOnMachines(t, "sealed", framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`),
		framework.Patch("K0sControlPlane",
			`{spec: {replicas: 1, secretsEncryption: {keyGeneration: 1}, backup: {bucket: `+f.bucket.Spec+`}}}`))
	f.cluster = cluster
	encrypted := controlPlaneCondition(cluster, "SecretsEncrypted", "True")
	cluster.WaitForCondition(t, encrypted, 2*creationTimeout)
	f.saveKubeconfig(t)
	f.sh(t, `for name in canary heartbeat; do
		workload get secret $name || workload create secret generic $name --from-literal=key=`+value+`; done`)
	first, before := f.backUp(t), f.eventually(t, identityScript)

	cluster.Step(t, "Rotate", func(t *testing.T, _ framework.Cluster) {
		defer framework.ReadSecrets(t, filepath.Join(f.dir, "workload"))()
		commands := strings.ReplaceAll(
			page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "encryption.md"), "Rotating the key"),
			"k0smotroncontrolplane tiger",
			"k0scontrolplane "+cluster.Name,
		)
		patch, _, _ := strings.Cut(commands, "\n")
		assert.Contains(t, f.sh(t, patch+" --dry-run=server 2>&1"), "replaces 1 Machine (secretsEncryption)")
		f.sh(t, commands)
		snapshot := f.readSnapshot(t, f.backUp(t))
		for text, want := range map[string]bool{
			value: false, `"pairs":{`: false, "secretbox:v1:key-1-": false, "secretbox:v1:key-2-": true,
		} {
			assert.Equal(t, want, bytes.Contains(snapshot, []byte(text)), text)
		}
	})
	cluster.Step(t, "Restore", func(t *testing.T, _ framework.Cluster) {
		cluster.Delete(t)
		f.eventually(t, `! kubectl get secrets,configmaps,jobs,cluster-api -o name | grep "/$cluster" >&2`)
		lab.Apply(t, cluster.Manifests(t, framework.Patch("K0sControlPlane", `{spec: {secretsEncryption: {keyGeneration: 2},
			restoreFrom: {newerSnapshots: Ignore, bucket: `+f.bucket.Spec+`, snapshot: `+first+`}}}`)))
		cluster.WaitForMessage(t, encrypted, "key generation 2", 2*creationTimeout)
		f.saveKubeconfig(t)
		assert.Equal(t, before, f.eventually(t, identityScript))
	})
}
