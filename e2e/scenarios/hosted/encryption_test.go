// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

const (
	knownSecret      = "known-secret-value"
	vaultFingerprint = `kubectl get secrets vault-ca vault-proxy vault-sa -o 'jsonpath={.items[*].data}' | sha256sum
workload get secret canary -o 'jsonpath={.metadata.uid}{.data}'`
	vaultClaim = `kubectl get namespace vault || kubectl create namespace vault
kubectl apply -f - <<EOF
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: snapshots}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, %s}
EOF`
)

type encryptionFixture struct{ recoveryFixture }

// TestEncryption follows the guide with three API servers and a worker. It then deletes the namespace, and restores the
// snapshots with nothing but their age key.
func TestEncryption(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 15*time.Minute)
	f := &encryptionFixture{recoveryFixture{cluster: lab.Prepare(t, "vault"), dir: t.TempDir()}}
	if !framework.KeepClusters() {
		defer lab.Kubectl(t, "delete", "namespace", "vault", "--ignore-not-found", "--timeout=5m")
	}
	f.cluster.Step(t, "Create", f.create)
	f.saveKubeconfig(t)
	f.original = f.eventually(t, vaultFingerprint)
	f.cluster.Step(t, "Enable", func(t *testing.T, _ framework.Cluster) { f.rotate(t, "Enabling encryption", 1) })
	f.cluster.Step(t, "Rotate", func(t *testing.T, _ framework.Cluster) { f.rotate(t, "Rotating the key", 2) })
	f.cluster.Step(t, "LostAgeKey", f.loseAgeKey)
	f.cluster.Step(t, "NamespaceDeleted", f.restore)
	f.cluster.Step(t, "RollbackWithUnknownKey", f.rollForward)
	f.cluster.Step(t, "Disable", func(t *testing.T, _ framework.Cluster) {
		f.follow(t, "Disabling encryption")
		assert.True(t, bytes.Contains(f.backUp(t, "disabled"), []byte(knownSecret)))
	})
	f.cluster.Step(t, "OIDC", f.logInWithOIDC)
}

func (f *encryptionFixture) write(t *testing.T, name, content string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(f.dir, name), []byte(content), 0o600))
}

func (f *encryptionFixture) apply(t *testing.T, spec string, changes ...framework.Change) {
	t.Helper()
	manifests := f.cluster.Manifests(t, append(changes, fastStart(), framework.Patch(controlPlane, "{spec: "+spec+"}"))...)
	f.write(t, "cluster.yaml", strings.ReplaceAll(manifests, "namespace: default", "namespace: vault"))
	f.eventually(t, "kubectl apply -f cluster.yaml")
}

func (f *encryptionFixture) follow(t *testing.T, heading string) {
	t.Helper()
	commands := page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "encryption.md"), heading)
	f.sh(t, strings.ReplaceAll(commands, "tiger", "vault"))
}

func (f *encryptionFixture) saveKubeconfig(t *testing.T) {
	t.Helper()
	f.sh(t, "kubectl get secret vault-kubeconfig -o jsonpath={.data.value} | base64 -d > workload")
}

func (f *encryptionFixture) volume(t *testing.T) (name, dir string) {
	t.Helper()
	name = f.sh(t, "kubectl get pvc snapshots -o jsonpath={.spec.volumeName}")
	return name, f.sh(t, "kubectl get pv "+name+" -o jsonpath={.spec.local.path}")
}

// backUp returns the content of a new verified snapshot. It stores the path on the volume, in a file with the given name.
func (f *encryptionFixture) backUp(t *testing.T, name string) []byte {
	t.Helper()
	f.write(t, "backup.yaml", "apiVersion: controlplane.cluster.x-k8s.io/v1beta2\nkind: K0smotronBackup\n"+
		"metadata: {name: "+name+"}\nspec: {clusterName: vault}")
	f.sh(t, "kubectl apply -f backup.yaml; kubectl wait -f backup.yaml --for=condition=Verified --timeout=10m")
	_, dir := f.volume(t)
	snapshot := f.sh(t, "kubectl get -f backup.yaml -o jsonpath={.status.snapshot.name} | tee "+filepath.Join(dir, name))
	content, err := os.ReadFile(filepath.Join(dir, snapshot))
	require.NoError(t, err)
	return content
}

// assertPlainText checks for the known Secret and the CA key, which a record stores in base64.
func (f *encryptionFixture) assertPlainText(t *testing.T, snapshot []byte, want bool) {
	t.Helper()
	key := f.sh(t, `kubectl get secret vault-ca -o 'jsonpath={.data.tls\.key}'`)
	assert.Equal(t, want, bytes.Contains(snapshot, []byte(knownSecret)), "the value of the Secret")
	assert.Equal(t, want, bytes.Contains(snapshot, []byte(key[80:160])), "the CA key")
}

func (f *encryptionFixture) create(t *testing.T, _ framework.Cluster) {
	f.sh(t, fmt.Sprintf(vaultClaim, ""))
	f.apply(t, "{replicas: 3, backup: {claimName: snapshots}}")
	f.waitForAvailable(t, "vault")
	f.saveKubeconfig(t)
	f.sh(t, `kubectl wait k0smcp vault --for=jsonpath={.status.readyReplicas}=3 --timeout=10m
		kubectl wait machinedeployment vault-workers --for=jsonpath={.status.readyReplicas}=1 --timeout=10m`)
	var secrets strings.Builder
	for name := range strings.FieldsSeq("canary heartbeat a b c d e f g h i j k l m n o p q r s t") { // More than one page.
		fmt.Fprintf(
			&secrets,
			"---\napiVersion: v1\nkind: Secret\nmetadata: {name: %s}\nimmutable: %t\nstringData: {key: %s}\n",
			"'"+name+"'",
			name == "a",
			knownSecret,
		)
	}
	f.write(t, "secrets.yaml", secrets.String())
	f.eventually(
		t,
		"workload apply -f secrets.yaml; workload get pod hello || workload run hello --image="+workerimages.Hello,
	)
	f.eventually(t, "workload logs hello | grep hello")
	f.assertPlainText(t, f.backUp(t, "plain"), true)
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	f.write(t, "backup.key", key.String())
	f.follow(t, "Before you start")
}

func (f *encryptionFixture) rotate(t *testing.T, heading string, generation int) {
	t.Helper()
	defer framework.ReadSecrets(t, filepath.Join(f.dir, "workload"))()
	const container = "workload get pod hello -o 'jsonpath={.status.containerStatuses[0].state.running.startedAt}'"
	before, start := f.eventually(t, container), time.Now()
	f.follow(t, heading)
	t.Logf("Generation %d took %.0f s", generation, time.Since(start).Seconds())
	snapshot := f.backUp(t, fmt.Sprint("generation-", generation))
	f.assertPlainText(t, snapshot, false)
	assert.Greater(t, bytes.Count(snapshot, fmt.Appendf(nil, "secretbox:v1:key-%d-", generation)), 20)
	assert.Zero(t, bytes.Count(snapshot, fmt.Appendf(nil, "secretbox:v1:key-%d-", generation-1)))
	assert.Equal(t, before, f.eventually(t, container), "the pod must not restart")
	f.eventually(t, "workload logs hello | grep hello")
}

func (f *encryptionFixture) loseAgeKey(t *testing.T, _ framework.Cluster) {
	wrong, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	f.write(t, "wrong.key", wrong.String())
	f.sh(t, `kubectl get secret backup-key -o jsonpath={.data.encryption-key} | base64 -d > backup.key
		use() {
			kubectl create secret generic backup-key --from-file=encryption-key=$1 --dry-run=client -o yaml | kubectl replace -f -
			kubectl wait k0smotronbackup/generation-1 "--for=jsonpath={.status.conditions[0].reason}=$2" --timeout=5m
		}
		use wrong.key SnapshotUnreadable
		use backup.key SnapshotVerified`)
}

func (f *encryptionFixture) restore(t *testing.T, _ framework.Cluster) {
	volume, dir := f.volume(t)
	f.sh(t, `kubectl get secret backup-key -o jsonpath={.data.encryption-key} | base64 -d > backup.key
		kubectl patch pv `+volume+` -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'
		kubectl delete namespace vault --timeout=8m
		kubectl patch pv `+volume+` -p '{"spec":{"claimRef":null}}'`)
	f.sh(t, fmt.Sprintf(vaultClaim, "volumeName: "+volume))
	wrong, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	f.sh(t, "kubectl create secret generic backup-key --from-literal=encryption-key="+wrong.String())
	const location = "claimName: snapshots, keySecretName: backup-key"
	f.apply(t, "{secretsEncryption: {keyGeneration: 1}, backup: {"+location+"}, restoreFrom: {"+location+
		", newerSnapshots: Ignore, snapshot: "+f.sh(t, "cat "+dir+"/generation-1")+"}}", withoutWorkers())
	t.Log(f.eventually(t, `kubectl get k0smcp vault -o 'jsonpath={.status.conditions[?(@.type=="Available")].message}' |
		grep 'does not decrypt'`))
	assert.Empty(t, f.sh(t, "kubectl get secrets vault-ca vault-k0s-encryption --ignore-not-found"))
	f.sh(
		t,
		"kubectl delete secret backup-key; kubectl create secret generic backup-key --from-file=encryption-key=backup.key",
	)
	f.waitForData(t, "generation 1")
	f.sh(t, `kubectl patch pv `+volume+` -p '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}'`)
}

// rollForward restores the later snapshot, whose key was deleted with the namespace.
func (f *encryptionFixture) rollForward(t *testing.T, _ framework.Cluster) {
	_, dir := f.volume(t)
	request := "apiVersion: controlplane.cluster.x-k8s.io/v1beta2\nkind: K0smotronRestore\nmetadata: {name: forward}\n" +
		"spec:\n  clusterName: vault\n  snapshot: " + f.sh(t, "cat "+dir+"/generation-2")
	f.write(t, "restore.yaml", request)
	warnings := f.sh(t, "kubectl create -f restore.yaml --dry-run=server 2>&1")
	confirmation := regexp.MustCompile(`set spec.confirmation to (\S+)`).FindStringSubmatch(warnings)
	require.NotNil(t, confirmation, warnings)
	f.write(t, "restore.yaml", request+"\n  confirmation: "+confirmation[1])
	f.sh(t, "kubectl create -f restore.yaml; kubectl wait -f restore.yaml --for=condition=Restored --timeout=10m")
	f.waitForData(t, "generation 2")
}

func (f *encryptionFixture) waitForData(t *testing.T, generation string) {
	t.Helper()
	f.sh(t, `kubectl wait k0smcp vault --timeout=10m \
		--for='jsonpath={.status.conditions[?(@.type=="SecretsEncrypted")].message}=All Secrets are encrypted with key `+generation+"'")
	f.saveKubeconfig(t)
	assert.Equal(t, f.original, f.eventually(t, vaultFingerprint))
}
