// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/capichecks"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

const controlPlane = "K0smotronControlPlane"

// TestJourney takes one cluster through its lifecycle. Each step can also run on its own.
func TestJourney(t *testing.T) {
	cluster := lab.Create(t, page.Cluster)
	cluster.WaitForAvailable(t, 6*time.Minute)
	cluster.Step(t, "ExampleOutput", checkExampleOutput)
	cluster.Step(t, "EndpointForPods", endpointForPods)
	cluster.Step(t, "Idle", testIdle)
	cluster.Step(t, "ProviderUpgrade", testProviderUpgrade)
	cluster.Step(t, "Upgrade", testUpgrade)
	cluster.Step(t, "Replicas", testReplicas)
	cluster.Step(t, "PodKilled", testPodKilled)
	// The remaining steps can run in parallel with other scenarios. They start early because an idle cluster also uses CPU.
	lab.Parallel(t, 5*time.Minute)
	cluster.Step(t, "OwnersAndFinalizers", func(t *testing.T, cluster framework.Cluster) {
		capichecks.Run(t, lab, cluster, controlPlane)
		cluster.WaitForAvailable(t, 2*time.Minute)
	})
	// This must follow the owner checks: it leaves an unreferenced template, whose owner Cluster API does not restore.
	cluster.Step(t, "Workers", testWorkerScaling)
	cluster.Step(t, "Delete", func(t *testing.T, cluster framework.Cluster) {
		cluster.Delete(t)
		cluster.WaitForCleanup(t)
	})
}

// checkExampleOutput compares docs/hosted/example-output.md with the real kubectl output.
func checkExampleOutput(t *testing.T, cluster framework.Cluster) {
	// Wait for the token revocation and the condition updates that follow the join.
	cluster.WaitForNoWrites(t, 10*time.Second, 3*time.Minute)
	machine := cluster.Machine(t)
	describe := func(kind, name string) string {
		return page.NormalizeDescribe(lab.Kubectl(t, "describe", "--show-events=false", kind, name))
	}
	page.Check(
		t,
		filepath.Join(lab.Paths.Repo, "docs", "hosted", "example-output.md"),
		"testdata/example-output.md.tmpl",
		map[string]string{
			"Get": page.NormalizeTables(lab.Kubectl(t, "get", "k0smotroncontrolplane,k0sworkerconfig,machine", "-o", "wide",
				"--selector", "cluster.x-k8s.io/cluster-name="+cluster.Name)),
			"ControlPlane": describe("k0smotroncontrolplane", cluster.Name),
			"WorkerConfig": describe("k0sworkerconfig", machine),
			"Machine":      describe("machine", machine),
		},
	)
}

// endpointForPods checks the ConfigMap from which a kube-proxy replacement reads the API server address.
func endpointForPods(t *testing.T, cluster framework.Cluster) {
	lab.RequireRealK0s(t)
	assert.Equal(t,
		lab.Kubectl(t, "get", "cluster", cluster.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint['host','port']}"),
		workload(t, cluster.Name, "get", "--namespace=kube-system", "configmap", "control-plane-endpoint", "-o",
			"jsonpath={.data['apiServerHost','apiServerPort']}"))
}

// testIdle checks that a healthy cluster causes no writes, even during a resync.
func testIdle(t *testing.T, cluster framework.Cluster) {
	cluster.AssertIdle(t, framework.BootstrapManager, framework.ControlPlaneManager)
}

// testUpgrade rolls out another k0s build. Writes, which pass through a webhook in the workload cluster and are retried once,
// and log requests must continue without interruption.
func testUpgrade(t *testing.T, cluster framework.Cluster) {
	release, _ := lab.UpgradeTarget(t)
	before := lab.Kubectl(t, "get", "pods", "--selector", podsOf(cluster), "-o", "name")
	system := cluster.SystemWorkloads(t)
	verifyEvents := cluster.ExpectEvents(t, controlPlane, "RolloutStarted")
	cluster.InstallWriteWebhook(t)
	writer, stopReading := cluster.StartWriter(t), cluster.StartLogReader(t)
	time.Sleep(2 * time.Second) // Let the writer complete some writes first.
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch", fmt.Sprintf(
		`{"spec":{"image":"ghcr.io/k0sproject/k0s:%s","rollout":{"after":%q}}}`,
		strings.ReplaceAll(release, "+", "-"), time.Now().UTC().Format(time.RFC3339)))
	framework.Eventually(t, 3*time.Minute, func() error {
		if now := lab.Kubectl(t, "get", "pods", "--selector", podsOf(cluster), "-o", "name"); now == before ||
			strings.Count(now, "pod/") != 1 {
			return fmt.Errorf("pods are still being replaced: %s", now)
		}
		return nil
	})
	cluster.WaitForAvailable(t, 2*time.Minute)
	assert.LessOrEqual(t, writer.Stop(t), time.Second)
	assert.LessOrEqual(t, stopReading(), time.Second)
	assert.Equal(t, system, cluster.SystemWorkloads(t))
	verifyEvents()
}

// testReplicas scales to two k0s pods, deletes the first and scales back, without interrupting webhooks or log requests.
func testReplicas(t *testing.T, cluster framework.Cluster) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	scale := func(count int) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch",
			fmt.Sprintf(`{"spec":{"replicas":%d,"storage":{"etcd":{"replicas":1}}}}`, count))
		framework.Eventually(t, 3*time.Minute, func() error {
			ready := lab.Kubectl(t, "get", "pods", "--selector", podsOf(cluster), "-o",
				`jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}`)
			if ready+" " != strings.Repeat("True ", count) {
				return fmt.Errorf("want %d ready pods, got Ready statuses %q", count, ready)
			}
			return nil
		})
	}
	first := strings.TrimSpace(lab.Kubectl(t, "get", "pods", "--selector", podsOf(cluster), "-o", "name"))
	system := cluster.SystemWorkloads(t)
	cluster.InstallWriteWebhook(t)
	writer, stopReading := cluster.StartWriter(t), cluster.StartLogReader(t)
	scale(2)
	lab.Kubectl(t, "delete", first)
	scale(2)
	scale(1)
	assert.LessOrEqual(t, writer.Stop(t), maxBriefOutage)
	assert.LessOrEqual(t, stopReading(), maxBriefOutage)
	assert.Equal(t, system, cluster.SystemWorkloads(t))
}

// testPodKilled checks that conditions promptly report the outage and the recovery, and that system workloads are retained.
func testPodKilled(t *testing.T, cluster framework.Cluster) {
	own := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available"}
	inCluster := framework.Condition{Kind: "Cluster", Name: cluster.Name, Type: "ControlPlaneAvailable"}
	system := cluster.SystemWorkloads(t)
	lab.Kubectl(t, "delete", "pod", "--selector", podsOf(cluster), "--grace-period=0", "--force")
	down := cluster.WaitForCondition(t, own.With("False"), 15*time.Second)
	cluster.WaitForCondition(t, inCluster.With("False"), 15*time.Second-down)
	cluster.WaitForCondition(t, own.With("True"), 2*time.Minute)
	cluster.WaitForCondition(t, inCluster.With("True"), 30*time.Second)
	time.Sleep(10 * time.Second) // k0s applies its manifests soon after it starts.
	assert.Equal(t, system, cluster.SystemWorkloads(t))
}

// podsOf selects the pods in which k0s runs.
func podsOf(cluster framework.Cluster) string {
	return "k0smotron.io/role=controlplane,cluster.x-k8s.io/cluster-name=" + cluster.Name
}

// testWorkerScaling rolls out three workers with labels, taints and, if available, another k0s version, then scales to one.
func testWorkerScaling(t *testing.T, cluster framework.Cluster) {
	release, sum := lab.UpgradeTarget(t)
	const next = page.Cluster + "-workers-2"
	cluster.Copy(t, "k0sworkerconfigtemplate", cluster.Name+"-workers", next, fmt.Sprintf(`{"spec":{"template":{"spec":{
		"version": %q,
		"nodeLabels": {"example.com/disk": "fast"},
		"nodeTaints": [{"key": "example.com/busy", "value": "yes", "effect": "PreferNoSchedule"}],
		"downloadOptions": {"checksums": [{"arch": %q, "sha256": %q}]}
	}}}}`, release, layout.Arch(), sum))
	patchWorkers(t, cluster, `{"spec":{"replicas":3,"template":{"spec":{"bootstrap":{"configRef":{"name":"`+next+`"}}}}}}`)
	cluster.WaitForAvailable(t, 8*time.Minute)

	nodes := &corev1.NodeList{}
	require.NoError(t, cluster.Workload(t).List(t.Context(), nodes))
	var joined, created []string
	for _, node := range nodes.Items {
		joined = append(joined, node.Name)
		assert.Equal(t, "fast", node.Labels["example.com/disk"], node.Name)
		assert.Contains(t, node.Spec.Taints,
			corev1.Taint{Key: "example.com/busy", Value: "yes", Effect: corev1.TaintEffectPreferNoSchedule}, node.Name)
	}
	for _, machine := range cluster.List(t, "Machine") {
		created = append(created, machine.GetName())
	}
	assert.Len(t, created, 3)
	assert.ElementsMatch(t, created, joined, "Machines and Nodes")

	patchWorkers(t, cluster, `{"spec":{"replicas":1}}`)
	waitForMachines(t, cluster, 1)
	assertNoToken(t, cluster.Name)
}

// patchWorkers patches the MachineDeployment and waits until Cluster API has observed the change.
func patchWorkers(t *testing.T, cluster framework.Cluster, patch string) {
	t.Helper()
	name := cluster.Name + "-workers"
	lab.Kubectl(t, "patch", "machinedeployment", name, "--type=merge", "--patch", patch)
	framework.Eventually(t, time.Minute, func() error {
		workers := cluster.Get(t, "MachineDeployment", name)
		observed, _, err := unstructured.NestedInt64(workers.Object, "status", "observedGeneration")
		if err == nil && observed != workers.GetGeneration() {
			err = errors.New("the MachineDeployment has not been reconciled yet")
		}
		return err
	})
}

func waitForMachines(t *testing.T, cluster framework.Cluster, count int) {
	t.Helper()
	framework.Eventually(t, 3*time.Minute, func() error {
		if found := len(cluster.List(t, "Machine")); found != count {
			return fmt.Errorf("there are %d Machines, not %d", found, count)
		}
		return nil
	})
}
