// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

const (
	// manyObjects are in the cluster when a snapshot is taken.
	manyObjects = 10_000
	// backupTime and restoreTime are how long it may take then.
	backupTime  = 30 * time.Second
	restoreTime = time.Minute
	// wakeTime is how soon a control plane that has hibernated answers.
	wakeTime = 20 * time.Second
)

// TestBackup: a snapshot is taken and proven while clients write, and brings the cluster back three times: where its data were lost
// and after a move, both while its workload runs on, and as another cluster. clusterctl takes every cluster of the namespace along, so
// this is the first test of the package.
func TestBackup(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Kubectl(t, "apply", "--filename=testdata/snapshots.yaml")
	cluster := lab.Create(t, "backup",
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {claimName: snapshots}}}`))
	cluster.WaitForAvailable(t, 6*time.Minute)
	workload(t, cluster.Name, "apply", "--filename=testdata/workload.yaml")
	workload(t, cluster.Name, "rollout", "status", "deployment/hello", "--timeout=2m", "--request-timeout=0")
	fill(t, cluster)

	t.Run("Hibernated", func(t *testing.T) { hibernate(t, cluster) })
	snapshot := backUp(t, cluster)
	t.Run("Restored", func(t *testing.T) { restoreLostData(t, cluster, snapshot) })
	bucket := lab.StartBucket(t)
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
		"--patch", `{"spec":{"backup":{"claimName":null,"bucket":`+bucket+`}}}`)
	snapshot = backUp(t, cluster)
	t.Run("Another", func(t *testing.T) {
		another := lab.Create(t, "reborn", withoutWorkers(),
			framework.Patch("K0smotronControlPlane", fmt.Sprintf(
				`{spec: {restoreFrom: {bucket: %s, snapshot: %s}}}`, bucket, snapshot)))
		took := another.WaitForCondition(t, available(another), 5*time.Minute)
		t.Logf("%s: available after %.0f s", another.Name, took.Seconds())
		assert.LessOrEqual(t, took, restoreTime)
		hasAll(t, another)
		ca := func(of framework.Cluster) string {
			return lab.Kubectl(t, "get", "secret", of.Name+"-ca", "--allow-missing-template-keys=false", "-o",
				`jsonpath={.data.tls\.crt}`)
		}
		assert.Equal(t, ca(cluster), ca(another))
		another.Delete(t) // Also where clusters are kept: it would hold the move back.
	})
	foreign, err := os.ReadFile(lab.BucketFile(snapshot))
	require.NoError(t, err)
	cluster.Step(t, "Moved", moved)
	if !t.Failed() && !framework.KeepClusters() { // Others have the lab for themselves next.
		lab.Kubectl(t, "delete", "cluster", cluster.Name, "--wait=false")
	}
	if !framework.LongRun() { // The patient go on measuring, and TestElsewhere needs the bucket.
		lab.Parallel(t, 4*time.Minute)
	}
	t.Run("Broken", func(t *testing.T) { breakSnapshots(t, bucket, foreign) })
}

// moved: a cluster goes to another management cluster with its data, while its workload runs on. This one stands for both: when the
// objects come back, nothing is left here of the control plane but a volume with old data.
func moved(t *testing.T, cluster framework.Cluster) {
	writeOne(t, cluster)
	o := &ordeal{Cluster: cluster, machine: cluster.Machine(t)}
	o.process = o.hello(t)
	began := time.Now()
	lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/move=")
	lab.Kubectl(t, "wait", "k0smotroncontrolplane", cluster.Name, "--timeout=5m",
		`--for=jsonpath={.metadata.annotations.k0smotron\.io/moved-data}`)
	t.Logf("the data are in the bucket after %.0f s", time.Since(began).Seconds())
	lab.MoveAndRestore(t, func() {
		framework.Eventually(t, time.Minute, func() error {
			left := lab.Kubectl(t, "get", "deployments,statefulsets,pods", "-o", "name",
				"--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)
			if strings.TrimSpace(left) != "" {
				return fmt.Errorf("there is still %s", left)
			}
			return nil
		})
	})
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	t.Logf("available again after %.0f s", time.Since(began).Seconds())
	assert.True(t, writeOne(t, cluster), "what was written last is there")
	hasAll(t, cluster)
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Equal(t, o.process, o.hello(t), "the process of the workload, and when it started")
}

// hibernate lets the control plane sleep while its workload runs on.
func hibernate(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	o := &ordeal{Cluster: cluster, machine: cluster.Machine(t)}
	o.process = o.hello(t)
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", cluster.Name, "--replicas=0")
	framework.Eventually(t, 2*time.Minute, func() error {
		pods := lab.Kubectl(t, "get", "pods", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name, "-o", "name")
		if pods != "" {
			return fmt.Errorf("pods are left: %s", pods)
		}
		return nil
	})
	framework.Sleep(5*time.Second, 5*time.Minute)
	assert.Equal(t, o.process, o.hello(t), "the process of the workload, and when it started")
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", cluster.Name, "--replicas=1")
	took := cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	t.Logf("%d objects: awake after %.0f s", manyObjects, took.Seconds())
	assert.LessOrEqual(t, took, wakeTime)
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Equal(t, o.process, o.hello(t), "the process of the workload, and when it started")
}

func available(cluster framework.Cluster) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"}
}

// fill makes many objects.
func fill(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	makers := errgroup.Group{}
	to, each := cluster.Workload(t), manyObjects/20
	for maker := range 20 {
		makers.Go(func() error {
			for number := range each {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
					Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("object-%d-%d", maker, number),
					Labels: map[string]string{"many": ""},
				}, Data: map[string]string{"text": strings.Repeat("x", 500)}}
				// A cluster that is kept from the last time has them.
				if err := to.Create(t.Context(), object); client.IgnoreAlreadyExists(err) != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, makers.Wait())
}

// hasAll waits until all of them can be read: an API server that has just come back reads them from etcd first.
func hasAll(t *testing.T, cluster framework.Cluster) {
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

// backUp has a snapshot taken in time, of which a client that writes notices nothing.
func backUp(t *testing.T, cluster framework.Cluster) string {
	t.Helper()
	writer, asked := cluster.StartWriter(t), time.Now()
	snapshot, taken := proven(t, cluster)
	longest := writer.Stop(t)
	t.Logf("%s: a snapshot after %.0f s, proven after %.0f s; nothing could be written for %.1f s",
		cluster.Name, taken.Seconds(), time.Since(asked).Seconds(), longest.Seconds())
	assert.LessOrEqual(t, taken, backupTime)
	assert.LessOrEqual(t, longest, time.Second)
	return snapshot
}

// proven asks for a snapshot and waits until it is proven. taken is how soon it was there.
func proven(t *testing.T, cluster framework.Cluster) (snapshot string, taken time.Duration) {
	t.Helper()
	last := func(which string) string {
		name, _, err := unstructured.NestedString(
			cluster.Get(t, controlPlane, cluster.Name).Object, "status", "backup", which, "name")
		require.NoError(t, err)
		return name
	}
	before := last("lastSnapshot")
	lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/backup=")
	taken = framework.Eventually(t, 3*time.Minute, func() error {
		if last("lastSnapshot") == before {
			return errors.New("no snapshot")
		}
		return nil
	})
	framework.Eventually(t, 5*time.Minute, func() error {
		if last("lastVerified") != last("lastSnapshot") {
			return errors.New("it is not proven")
		}
		return nil
	})
	cluster.WaitForCondition(t, framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "BackedUp", Status: "True"},
		time.Minute)
	return last("lastVerified"), taken
}

// restoreLostData takes the volume of etcd away.
func restoreLostData(t *testing.T, cluster framework.Cluster, snapshot string) {
	t.Helper()
	machine := cluster.Machine(t)
	o := &ordeal{Cluster: cluster, machine: machine}
	o.process = o.hello(t)
	claim := "persistentvolumeclaim/data-" + cluster.Name + "-etcd-0"
	lab.Kubectl(t, "delete", claim, "--wait=false")
	lab.Kubectl(t, "patch", claim, "--type=merge", "--patch", `{"metadata":{"finalizers":null}}`)
	lab.Kubectl(t, "delete", "pod", cluster.Name+"-etcd-0")
	healthy := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "EtcdClusterHealthy"}
	cluster.WaitForMessage(t, healthy.With("False"), "the volume of etcd is empty", time.Minute)

	lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/restore="+snapshot)
	took := cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	t.Logf("available again after %.0f s", took.Seconds())
	assert.LessOrEqual(t, took, restoreTime)
	hasAll(t, cluster)
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Equal(t, o.process, o.hello(t), "the process of the workload, and when it started")
}
