// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

const (
	// manyObjects is the number of ConfigMaps in the cluster when a snapshot is taken.
	manyObjects = 10_000
)

// TestBackup takes and verifies snapshots while a client writes. It restores them after a data loss, as a new cluster and
// in a move, without interrupting the workload. It must be the first test of the package, because clusterctl moves every
// cluster in the namespace.
func TestBackup(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Kubectl(t, "apply", "--filename=testdata/snapshots.yaml")
	cluster := lab.Create(t, "backup",
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {claimName: snapshots}}}`))
	cluster.WaitForAvailable(t, 6*time.Minute)
	workload(t, cluster.Name, "apply", "--filename=testdata/workload.yaml")
	workload(t, cluster.Name, "rollout", "status", "deployment/hello", "--timeout=2m", "--request-timeout=0")
	createObjects(t, cluster)

	t.Run("Hibernated", func(t *testing.T) { hibernate(t, cluster) })
	snapshot := backUp(t, cluster)
	t.Run("Restored", func(t *testing.T) { restoreLostData(t, cluster, snapshot) })
	bucket := lab.StartBucket(t)
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
		"--patch", `{"spec":{"backup":{"claimName":null,"bucket":`+bucket+`}}}`)
	snapshot = backUp(t, cluster)
	t.Run("RestoredAsNewCluster", func(t *testing.T) {
		clone := lab.Create(t, "clone", withoutWorkers(),
			framework.Patch("K0smotronControlPlane", fmt.Sprintf(
				`{spec: {restoreFrom: {bucket: %s, snapshot: %s}}}`, bucket, snapshot)))
		took := clone.WaitForCondition(t, available(clone), 5*time.Minute)
		t.Logf("%s: available after %.0f s", clone.Name, took.Seconds())
		waitForAllObjects(t, clone)
		ca := func(of framework.Cluster) string {
			return lab.Kubectl(t, "get", "secret", of.Name+"-ca", "--allow-missing-template-keys=false", "-o",
				`jsonpath={.data.tls\.crt}`)
		}
		assert.Equal(t, ca(cluster), ca(clone))
		clone.Delete(t) // Delete it even if clusters are kept, because it would block the move.
	})
	cluster.Step(t, "Moved", testMove)
}

// testMove moves a cluster and its data while the workload keeps running. One management cluster acts as both source and
// target: when the objects are restored, only a volume with stale data remains of the control plane.
func testMove(t *testing.T, cluster framework.Cluster) {
	writeMarker(t, cluster)
	f := &faultFixture{Cluster: cluster, machine: cluster.Machine(t)}
	f.process = f.workloadProcess(t)
	start := time.Now()
	lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/move=")
	lab.Kubectl(t, "wait", "k0smotroncontrolplane", cluster.Name, "--timeout=5m",
		`--for=jsonpath={.metadata.annotations.k0smotron\.io/moved-data}`)
	t.Logf("the final snapshot was uploaded after %.0f s", time.Since(start).Seconds())
	lab.MoveAndRestore(t, func() {
		framework.Eventually(t, time.Minute, func() error {
			left := lab.Kubectl(t, "get", "deployments,statefulsets,pods", "-o", "name",
				"--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)
			if strings.TrimSpace(left) != "" {
				return fmt.Errorf("objects remain: %s", left)
			}
			return nil
		})
	})
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	t.Logf("available again after %.0f s", time.Since(start).Seconds())
	assert.True(t, writeMarker(t, cluster), "the last write must survive the move")
	cluster.WaitForCondition(t, backedUp(cluster).With("True"), 3*time.Minute)
	waitForAllObjects(t, cluster)
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Equal(t, f.process, f.workloadProcess(t), "the workload must not restart")
}

// hibernate scales the control plane to zero and back, and checks that the workload keeps running.
func hibernate(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	f := &faultFixture{Cluster: cluster, machine: cluster.Machine(t)}
	f.process = f.workloadProcess(t)
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", cluster.Name, "--replicas=0")
	framework.Eventually(t, 2*time.Minute, func() error {
		pods := lab.Kubectl(t, "get", "pods", "-o", "name",
			"--selector=k0smotron.io/role!=backup,cluster.x-k8s.io/cluster-name="+cluster.Name)
		if pods != "" {
			return fmt.Errorf("pods are left: %s", pods)
		}
		return nil
	})
	framework.Sleep(5*time.Second, 5*time.Minute)
	assert.Equal(t, f.process, f.workloadProcess(t), "the workload must not restart")
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", cluster.Name, "--replicas=1")
	took := cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	t.Logf("%d objects: awake after %.0f s", manyObjects, took.Seconds())
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Equal(t, f.process, f.workloadProcess(t), "the workload must not restart")
}

func available(cluster framework.Cluster) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"}
}

// createObjects creates manyObjects ConfigMaps.
func createObjects(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	writers := errgroup.Group{}
	to, each := cluster.Workload(t), manyObjects/20
	for writer := range 20 {
		writers.Go(func() error {
			for number := range each {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
					Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("object-%d-%d", writer, number),
					Labels: map[string]string{"many": ""},
				}, Data: map[string]string{"text": strings.Repeat("x", 500)}}
				// They already exist if the cluster was kept from a previous run.
				if err := to.Create(t.Context(), object); client.IgnoreAlreadyExists(err) != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, writers.Wait())
}

// waitForAllObjects waits until all ConfigMaps can be listed. A restarted API server must first load them from etcd.
func waitForAllObjects(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	framework.Eventually(t, time.Minute, func() error {
		found := &corev1.ConfigMapList{}
		err := cluster.Workload(t).List(t.Context(), found, client.HasLabels{"many"})
		if err == nil && len(found.Items) != manyObjects {
			err = fmt.Errorf("there are %d of %d objects", len(found.Items), manyObjects)
		}
		return err
	})
}

// backUp takes a snapshot and logs how long it interrupts writes.
func backUp(t *testing.T, cluster framework.Cluster) string {
	t.Helper()
	writer, start := cluster.StartWriter(t), time.Now()
	snapshot := cluster.BackUp(t)
	longest := writer.Stop(t)
	t.Logf("%s: a snapshot was verified after %.0f s; longest write outage %.1f s (target: 1 s)",
		cluster.Name, time.Since(start).Seconds(), longest.Seconds())
	return snapshot
}

// restoreLostData deletes the etcd volume and restores the snapshot.
func restoreLostData(t *testing.T, cluster framework.Cluster, snapshot string) {
	t.Helper()
	machine := cluster.Machine(t)
	f := &faultFixture{Cluster: cluster, machine: machine}
	f.process = f.workloadProcess(t)
	loseEtcdVolume(t, cluster, cluster.Name+"-etcd-0")
	cluster.RequestRestore(t, "outage", snapshot)
	took := cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	t.Logf("available again after %.0f s", took.Seconds())
	waitForAllObjects(t, cluster)
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Equal(t, f.process, f.workloadProcess(t), "the workload must not restart")
}
