// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// TestSnapshotObjects recreates backup and restore objects as a GitOps tool does, and then rebuilds the Cluster from an
// outdated manifest.
func TestSnapshotObjects(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 7*time.Minute)
	const name, location = "vault", "claimName: vault-snapshots, serviceAccount: vault-snapshots"
	lab.Apply(t, `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: vault-snapshots}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: vault-snapshots}
`)
	deleteLocation := func() {
		lab.Kubectl(t, "delete", "pvc,serviceaccount", "vault-snapshots", "--ignore-not-found", "--wait=false")
	}
	defer deleteLocation()
	withBackups := framework.Patch(controlPlane, `{spec: {backup: {`+location+`}}}`)
	cluster := lab.Create(t, name, fastStart(), withoutWorkers(), withBackups)
	patch := func(spec string) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", name, "--type=merge", "--patch", `{"spec":`+spec+`}`)
	}
	ca := func() string {
		return lab.Kubectl(t, "get", "secret", name+"-ca", `--output=jsonpath={.data.tls\.crt}`)
	}
	cluster.WaitForCondition(t, available(cluster), 6*time.Minute)
	cluster.WaitForMessage(t, backedUp(cluster).With("False"), "no verified snapshot", 3*time.Minute)
	writeMarker(t, cluster)
	originalCA := ca()

	first := cluster.WaitForSnapshot(t, cluster.RequestBackup(t, "first"))
	lab.Kubectl(t, "delete", framework.BackupKind, name+"-first")
	assert.Equal(t, first, cluster.WaitForSnapshot(t, cluster.RequestBackup(t, "first")), "the backup must not run again")
	cluster.WaitForMessage(t, cluster.RequestRestore(t, "early", first).With("False"), "etcd was healthy", time.Minute)

	patch(`{"backup":{"schedule":"* * * * *"}}`)
	scheduled := framework.Condition{Kind: framework.BackupKind, Type: "Verified"}
	framework.Eventually(t, 3*time.Minute, func() error {
		scheduled.Name = lab.Kubectl(t, "get", framework.BackupKind, "--selector=cluster.x-k8s.io/cluster-name="+name,
			"--output=jsonpath={.items[*].metadata.name}")
		if scheduled.Name == "" {
			return errors.New("no backup was scheduled")
		}
		return nil
	})
	patch(`{"backup":{"schedule":null}}`)
	latest := cluster.WaitForSnapshot(t, scheduled)
	t.Log("\n" + lab.Kubectl(t, "get", "k0smotronbackups"))

	loseEtcdVolume(t, cluster, name+"-etcd-0")
	cluster.WaitForCondition(t, cluster.RequestRestore(t, "outage", first).With("True"), 5*time.Minute)
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	assert.True(t, writeMarker(t, cluster), "the marker must be restored")
	t.Log("\n" + lab.Kubectl(t, "get", "k0smotronrestores"))

	loseEtcdVolume(t, cluster, name+"-etcd-1-0")
	for suffix, status := range map[string]string{"early": "False", "outage": "True"} {
		lab.Kubectl(t, "delete", framework.RestoreKind, name+"-"+suffix)
		cluster.WaitForCondition(t, cluster.RequestRestore(t, suffix, first).With(status), time.Minute)
	}
	assert.NotContains(t, lab.Kubectl(t, "get", "pvc", "--output=name"), name+"-etcd-2-0", "no restore must run again")

	cluster.Delete(t)
	cluster = lab.Create(t, name, fastStart(), withoutWorkers(), withBackups, framework.Patch(controlPlane,
		`{spec: {restoreFrom: {`+location+`, snapshot: `+first+`, certificates: Generate}}}`))
	cluster.WaitForMessage(t, etcdHealthy(cluster).With("False"), "newer snapshot "+latest, 4*time.Minute)
	patch(`{"restoreFrom":{"snapshot":"` + latest + `"}}`)
	cluster.WaitForCondition(t, available(cluster), 6*time.Minute)
	assert.True(t, writeMarker(t, cluster), "the marker must be restored")
	assert.NotEqual(t, originalCA, ca())
	deleteLocation()
	cluster.WaitForMessage(t, backedUp(cluster).With("False"), "PersistentVolumeClaim vault-snapshots", 3*time.Minute)
}

func backedUp(cluster framework.Cluster) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "BackedUp"}
}

// loseEtcdVolume deletes the volume of the only etcd member, and waits until the control plane reports the loss.
func loseEtcdVolume(t *testing.T, cluster framework.Cluster, member string) {
	t.Helper()
	loseEtcdVolumeIn(t, lab, cluster, member)
}

func loseEtcdVolumeIn(t *testing.T, host *framework.Lab, cluster framework.Cluster, member string) {
	t.Helper()
	claim := "persistentvolumeclaim/data-" + member
	host.Kubectl(t, "delete", claim, "--wait=false")
	host.Kubectl(t, "patch", claim, "--type=merge", "--patch", `{"metadata":{"finalizers":null}}`)
	host.Kubectl(t, "delete", "pod", member)
	cluster.WaitForMessage(t, etcdHealthy(cluster).With("False"), "the etcd volume is empty", 3*time.Minute)
}
