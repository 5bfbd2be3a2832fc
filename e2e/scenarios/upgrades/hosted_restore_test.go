// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
)

// TestHostedRollback follows docs/hosted/rollback.md and docs/upgrades/rollback.md. Only its last two steps need other
// minor versions of k0s and etcd.
func TestHostedRollback(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 15*time.Minute)
	f := &hostedRestores{bucket: lab.StartOwnBucket(t, "rollback-backups", 8489)}
	changes := []framework.Change{f.withBucket()}
	if _, found := lab.OtherK0s(k0s.PreviousBinaryEnvVar); found {
		from, _ := lab.MinorUpgrade(t)
		changes = append(changes, framework.WithRelease(from))
	}
	cluster := lab.Create(t, "undo", changes...)
	cluster.WaitForAvailable(t, rolloutTimeout)
	f.connect(t, cluster)
	cluster.Step(t, "RollbackAndUndo", f.rollBackAndUndo)
	cluster.Step(t, "BadInputs", f.rejectBadInputs)
	cluster.Step(t, "UpgradeAndBack", f.upgradeAndReturn)
	cluster.Step(t, "NextEtcd", f.restoreWithNextEtcd)
}

func (f *hostedRestores) withBucket() framework.Change {
	return framework.Patch("K0smotronControlPlane", `{spec: {backup: {keep: 1, keepDays: 0, bucket: `+f.bucket.Spec+`}}}`)
}

func (f *hostedRestores) rollBackAndUndo(t *testing.T, cluster framework.Cluster) {
	const token = "bootstrap-token-abc123"
	deleted := f.createNamespace(t)
	f.mustRun(t, "create", "secret", "generic", token, "--namespace=kube-system", "--type=bootstrap.kubernetes.io/token",
		"--from-literal=token-id=abc123", "--from-literal=token-secret=0123456789abcdef")
	f.createOrphanedNode(t)
	snapshot := cluster.BackUp(t)
	f.mustRun(t, "delete", "--namespace=kube-system", "secret/"+token, "node/orphan")
	f.mustRun(t, "delete", "namespace", deleted, "--timeout=5m")
	added := f.createNamespace(t)
	f.expectState(t, added, deleted)

	request, spec := confirmRestore(t, cluster, snapshot, "")
	undo := f.waitForRollback(t, cluster, request)
	f.expectState(t, deleted, added)
	assert.NotContains(t, f.mustRun(t, "get", "secrets", "--namespace=kube-system"), token)
	cluster.WaitForMessage(t, request.With("True"), "no longer exist: orphan", time.Minute)
	f.mustRun(t, "delete", "node", "orphan")

	lab.Kubectl(t, "delete", framework.RestoreKind, request.Name)
	lab.Apply(t, restoreManifest(request.Name, spec))
	cluster.WaitForCondition(t, request.With("True"), time.Minute)
	request.Name += "-copy"
	lab.Apply(t, restoreManifest(request.Name, spec))
	cluster.WaitForMessage(t, request.With("False"), "already used", time.Minute)

	request, _ = confirmRestore(t, cluster, undo, "")
	f.waitForRollback(t, cluster, request)
	f.expectState(t, added, deleted)
}

func (f *hostedRestores) rejectBadInputs(t *testing.T, cluster framework.Cluster) {
	file := func(snapshot string) string { return filepath.Join(f.bucket.Dir, snapshot+".age") }
	other := lab.Create(t, "other-undo", f.withBucket(), framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`))
	good := cluster.BackUp(t)
	foreign, err := os.ReadFile(file(other.BackUp(t)))
	require.NoError(t, err)
	other.Delete(t)
	corrupt, err := os.ReadFile(file(good))
	require.NoError(t, err)
	corrupt[len(corrupt)/2] ^= 1
	otherKey, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	encrypted := &bytes.Buffer{}
	writer, err := age.Encrypt(encrypted, otherKey.Recipient())
	require.NoError(t, err)
	require.NoError(t, writer.Close())

	added, before := f.createNamespace(t), servingObjects(t, cluster)
	reject := func(snapshot, message string) {
		request, _ := confirmRestore(t, cluster, snapshot, "")
		cluster.WaitForMessage(t, request.With("False"), message, 5*time.Minute)
		t.Log(lab.Kubectl(t, "get", request.Kind, request.Name, "--output=jsonpath={.status.conditions[0].message}"))
		require.EventuallyWithT(t, func(c *assert.CollectT) { assert.Equal(c, before, servingObjects(t, cluster)) },
			2*time.Minute, 3*time.Second)
	}
	for message, content := range map[string][]byte{
		"may be damaged": corrupt, "belongs to another cluster": foreign, "is encrypted with another key": encrypted.Bytes(),
	} {
		snapshot := path.Join(path.Dir(good), "bad.db")
		require.NoError(t, os.WriteFile(file(snapshot), content, 0o600))
		reject(snapshot, message)
	}
	useBucket := func(spec string) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
			"--patch", `{"spec":{"backup":{"bucket":`+spec+`}}}`)
	}
	useBucket(strings.Replace(f.bucket.Spec, ":8489", ":1", 1))
	defer useBucket(f.bucket.Spec)
	reject(good, "connection refused")
	f.expectState(t, added, "")
}

func (f *hostedRestores) upgradeAndReturn(t *testing.T, cluster framework.Cluster) {
	from, to := lab.MinorUpgrade(t)
	old := f.createNamespace(t)
	cluster.SetHostedRelease(t, to)
	applied := framework.Condition{Kind: "K0smotronControlPlane", Name: cluster.Name, Type: "ConfigurationApplied"}
	cluster.WaitForMessage(t, applied.With("False"), "waiting for a verified backup", time.Minute)
	lab.Kubectl(
		t,
		"wait",
		applied.Kind,
		cluster.Name,
		"--for=jsonpath={.status.version}="+to.Kubernetes(),
		"--timeout=15m",
	)
	snapshot := lab.Kubectl(t, "get", applied.Kind, cluster.Name, "--output=jsonpath={.status.backup.lastVerified.name}")
	require.Contains(t, snapshot, "-upgrade.db")
	cluster.WaitForCondition(t, applied.With("True"), rolloutTimeout)
	added := f.createNamespace(t)
	cluster.BackUp(t) // With keep: 1, this deletes every ordinary snapshot.
	require.Contains(t, f.mustRun(t, "get", "--raw=/version"), to.Kubernetes())

	request, _ := confirmRestore(t, cluster, snapshot, from.Kubernetes())
	cluster.WaitForMessage(t, request.With("Unknown"), "set spec.version", 5*time.Minute)
	cluster.SetHostedRelease(t, from)
	f.waitForRollback(t, cluster, request)
	cluster.WaitForRelease(t, from, 1, rolloutTimeout)
	f.expectState(t, old, added)
}

// restoreWithNextEtcd upgrades etcd under the default k0s release, and restores a snapshot of each etcd version.
func (f *hostedRestores) restoreWithNextEtcd(t *testing.T, cluster framework.Cluster) {
	next, found, err := k0s.NextEtcdImage(t.Context())
	require.NoError(t, err)
	if !found {
		t.Skipf("skipped: set %s to an etcd of the next minor version", k0s.NextEtcdEnvVar)
	}
	release := framework.Release{Version: lab.K0s().Version}
	cluster.SetHostedRelease(t, release)
	lab.Kubectl(t, "wait", "k0smotroncontrolplane", cluster.Name, "--timeout=15m",
		"--for=jsonpath={.status.version}="+release.Kubernetes())
	old := f.createNamespace(t)
	snapshot := cluster.BackUp(t)
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch",
		`{"spec":{"backup":{"keep":5},"storage":{"etcd":{"image":"`+next.Name+`"}}}}`)
	members := "--selector=k0smotron.io/role=etcd,cluster.x-k8s.io/cluster-name=" + cluster.Name
	lab.Kubectl(t, "wait", "statefulset", members, "--timeout=5m",
		`--for=jsonpath={.spec.template.spec.containers[?(@.name=="etcd")].image}=`+next.Name)
	rollingOut := framework.Condition{Kind: "K0smotronControlPlane", Name: cluster.Name, Type: "RollingOut"}
	cluster.WaitForCondition(t, rollingOut.With("True"), time.Minute)
	cluster.WaitForCondition(t, rollingOut.With("False"), rolloutTimeout)
	cluster.WaitForAvailable(t, rolloutTimeout)
	added := f.createNamespace(t)

	request, _ := confirmRestore(t, cluster, snapshot, "")
	undo := f.waitForRollback(t, cluster, request)
	f.expectState(t, old, added)
	request, _ = confirmRestore(t, cluster, undo, "")
	f.waitForRollback(t, cluster, request)
	f.expectState(t, added, "")
}
