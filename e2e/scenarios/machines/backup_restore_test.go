// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

const bucketName, bucketPort = "machine-backups", 8485

// TestBackupAndRestore follows the guides on one cluster with three controllers and a worker that runs a pod.
func TestBackupAndRestore(t *testing.T) {
	runInParallel(t, 25*time.Minute)
	f := &restoreFixture{bucket: lab.StartOwnBucket(t, bucketName, bucketPort), dir: t.TempDir()}
	cluster := lab.CreateOnMachines(t, "restored", framework.Patch("K0sControlPlane", `{spec: {replicas: 3}}`))
	f.cluster = cluster
	f.creation = cluster.WaitForCondition(t, controlPlaneCondition(cluster, "Initialized", "True"), creationTimeout)
	cluster.WaitForStable(t, 3, 2*creationTimeout)
	cluster.WaitForAvailable(t, creationTimeout)
	f.saveKubeconfig(t)
	f.sh(t, "workload get pod hello || workload run hello --image="+workerimages.Hello)
	f.sh(t, "workload wait pod hello --for=condition=Ready --timeout=3m")

	cluster.Step(t, "EnableBackups", f.enableBackups)
	cluster.Step(t, "Defragment", f.defragment)
	cluster.Step(t, "UnusableSnapshots", f.unusableSnapshots)
	cluster.Step(t, "ControllersLost", f.controllersLost)
	cluster.Step(t, "Rollback", f.rollBack)
	cluster.Step(t, "ClusterDeleted", f.clusterDeleted)
}

func (f *restoreFixture) enableBackups(t *testing.T, cluster framework.Cluster) {
	before := uids(t, cluster)
	f.useBucket(t, f.bucket.Spec)
	f.firstSnapshot(t)
	assertNoMachineDeleted(t, cluster, before, time.Second)
	assert.Equal(t, before, uids(t, cluster))
}

func (f *restoreFixture) unusableSnapshots(t *testing.T, cluster framework.Cluster) {
	good, before := f.firstSnapshot(t), processIDs(t, cluster)
	intact := f.readSnapshot(t, good)
	uid := f.sh(t, "workload get namespace kube-system -o jsonpath={.metadata.uid}")
	foreign := bytes.ReplaceAll(intact[:len(intact)-sha256.Size], []byte(uid), bytes.Repeat([]byte("0"), len(uid)))
	sum := sha256.Sum256(foreign)
	otherKey, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	for message, content := range map[string][]byte{
		"is damaged":                    encrypt(t, f.bucket.Key, intact[:len(intact)/2]),
		"belongs to another cluster":    encrypt(t, f.bucket.Key, slices.Concat(foreign, sum[:])),
		"is encrypted with another key": encrypt(t, otherKey, intact),
	} {
		snapshot := path.Join(path.Dir(good), "unusable.db")
		require.NoError(t, os.WriteFile(filepath.Join(f.bucket.Dir, snapshot+".age"), content, 0o600))
		assert.Contains(t, f.restore(t, "Rollback", snapshot, "Failed"), message)
	}
	f.useBucket(t, strings.Replace(f.bucket.Spec, fmt.Sprint(":", bucketPort), ":1", 1))
	assert.Contains(t, f.restore(t, "Rollback", good, "Failed"), "reading the bucket")
	f.useBucket(t, f.bucket.Spec)
	assert.Contains(t, f.restore(t, "ControllersLost", good, "Skipped"), "the cluster responds")
	assertNoMachineDeleted(t, cluster, uids(t, cluster), time.Second)
	assert.Equal(t, before, processIDs(t, cluster), "no Machine may be replaced and no process restarted")
}

func (f *restoreFixture) controllersLost(t *testing.T, cluster framework.Cluster) {
	snapshot, assertUndisturbed := f.firstSnapshot(t), f.watchWorkloads(t)
	for _, name := range cluster.ControllerNames(t) {
		require.NoError(t, lab.Agent.Destroy(t.Context(), name))
	}
	start := time.Now()
	f.restore(t, "ControllersLost", snapshot, "Restored")
	t.Logf("The restore took %.0f s, and the creation of the first controller took %.0f s",
		time.Since(start).Seconds(), f.creation.Seconds())
	cluster.WaitForStable(t, 3, 2*creationTimeout)
	assertUndisturbed()
	assert.Empty(t, f.sh(t, "find "+f.bucket.Dir+" -name '*.restore'"), "the prepared copy must be deleted")
}

// rollBack also joins a worker to the cluster that the previous step has restored.
func (f *restoreFixture) rollBack(t *testing.T, cluster framework.Cluster) {
	const token = "secret bootstrap-token-abcdef -n kube-system"
	f.sh(t, `workload delete namespace precious late --ignore-not-found; workload create namespace precious
		workload create configmap data -n precious; workload create secret generic bootstrap-token-abcdef -n kube-system`)
	snapshot, assertUndisturbed, waitForNamespaces := f.backUp(t), f.watchWorkloads(t), f.watchNamespaces(t)
	f.sh(t, `kubectl scale machinedeployment "$cluster-workers" --replicas=2
		workload delete namespace precious --wait=false; workload create namespace late; workload delete `+token+`
		kubectl wait machinedeployment "$cluster-workers" --for=jsonpath={.status.readyReplicas}=2 --timeout=6m`)
	worker := f.sh(t, `kubectl get machines -l "cluster.x-k8s.io/deployment-name=$cluster-workers" \
		--sort-by=.metadata.creationTimestamp -o 'jsonpath={.items[-1].metadata.name}'`)
	waitForNamespaces("late", "precious")

	message := f.restore(t, "Rollback", snapshot, "Restored")
	cluster.Scale(t, 1)
	assert.Regexp(t, `To undo the rollback, restore \S+-rollback\.db`, message)
	assert.Contains(t, message, "no Node for these Machines: "+worker)
	waitForNamespaces("precious", "late")
	f.eventually(t, "workload get configmap data -n precious")
	assert.Empty(t, f.eventually(t, "workload get --ignore-not-found "+token))
	_, err := lab.Exec(t, worker, "systemctl", "restart", "k0sworker")
	require.NoError(t, err)
	f.eventually(t, "workload get node "+worker)
	assertUndisturbed()

	f.sh(t, `kubectl replace --force -f restore.yaml; kubectl wait -f restore.yaml --for=condition=Restored --timeout=1m
		sed 's/^  name: /&again-/' restore.yaml > again.yaml; kubectl create -f again.yaml
		kubectl wait -f again.yaml --for='jsonpath={.status.conditions[0].reason}=Skipped' --timeout=1m`)
}

// clusterDeleted leaves only the bucket and a copy of its Secret, as after the deletion of the namespace.
func (f *restoreFixture) clusterDeleted(t *testing.T, cluster framework.Cluster) {
	snapshot, before := f.firstSnapshot(t), f.eventually(t, identityScript)
	cluster.Delete(t)
	lab.Kubectl(t, "delete", "secret", bucketName)
	f.eventually(t, `! kubectl get secrets,configmaps,jobs,cluster-api -o name | grep "/$cluster" >&2`)

	lab.Apply(t, f.bucket.Secret)
	lab.Apply(t, cluster.Manifests(t, framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`),
		framework.Patch("K0sControlPlane",
			`{spec: {replicas: 1, restoreFrom: {newerSnapshots: Ignore, bucket: `+f.bucket.Spec+`, snapshot: `+snapshot+`}}}`)))
	cluster.WaitForStable(t, 1, creationTimeout)
	f.saveKubeconfig(t)
	assert.Equal(t, before, f.eventually(t, identityScript))
}
