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

// One cluster lives through what clusters live through, in this order; one step can be run alone.
func TestJourney(t *testing.T) {
	cluster := lab.Create(t, page.Cluster)
	cluster.WaitForAvailable(t, 6*time.Minute)
	cluster.Step(t, "WhatYouSee", whatYouSee)
	cluster.Step(t, "EndpointForPods", endpointForPods)
	cluster.Step(t, "Idle", idles)
	cluster.Step(t, "NewRelease", newRelease)
	cluster.Step(t, "Upgrade", upgrades)
	cluster.Step(t, "Replicas", replicas)
	cluster.Step(t, "ControlPlaneGone", controlPlaneGone)
	// What follows disturbs no other cluster, and is disturbed by none. It begins early: a cluster that waits takes processor time.
	lab.Parallel(t, 5*time.Minute)
	cluster.Step(t, "OwnersAndFinalizers", func(t *testing.T, cluster framework.Cluster) {
		capichecks.Run(t, lab, cluster, controlPlane)
		cluster.WaitForAvailable(t, 2*time.Minute)
	})
	// Afterwards a template is left that nobody refers to, and Cluster API forgets its owner.
	cluster.Step(t, "Workers", workersGrow)
	cluster.Step(t, "Gone", func(t *testing.T, cluster framework.Cluster) {
		cluster.Delete(t)
		cluster.WaitForCleanup(t)
	})
}

// whatYouSee keeps docs/what-you-see.md true.
func whatYouSee(t *testing.T, cluster framework.Cluster) {
	// The token is revoked, and the conditions that tell so written, when the node has joined.
	cluster.WaitForNoWrites(t, 10*time.Second, 3*time.Minute)
	machine := cluster.Machine(t)
	describe := func(kind, name string) string {
		return page.NormalizeDescribe(lab.Kubectl(t, "describe", "--show-events=false", kind, name))
	}
	page.Check(
		t,
		filepath.Join(lab.Paths.Repo, "docs", "hosted", "example-output.md"),
		"testdata/what-you-see.md.tmpl",
		map[string]string{
			"Get": page.NormalizeTables(lab.Kubectl(t, "get", "k0smotroncontrolplane,k0sworkerconfig,machine", "-o", "wide",
				"--selector", "cluster.x-k8s.io/cluster-name="+cluster.Name)),
			"ControlPlane": describe("k0smotroncontrolplane", cluster.Name),
			"WorkerConfig": describe("k0sworkerconfig", machine),
			"Machine":      describe("machine", machine),
		},
	)
}

// endpointForPods: a network that replaces kube-proxy finds the API server.
func endpointForPods(t *testing.T, cluster framework.Cluster) {
	lab.RequireRealK0s(t)
	assert.Equal(t,
		lab.Kubectl(t, "get", "cluster", cluster.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint['host','port']}"),
		workload(t, cluster.Name, "get", "--namespace=kube-system", "configmap", "control-plane-endpoint", "-o",
			"jsonpath={.data['apiServerHost','apiServerPort']}"))
}

// idles: a cluster that is as it should be costs nothing, also when the managers look at every object again.
func idles(t *testing.T, cluster framework.Cluster) {
	cluster.AssertIdle(t, framework.BootstrapManager, framework.ControlPlaneManager)
}

// upgrades: another build of k0s takes over, and a client that tries twice notices nothing, although all that it writes needs
// the answer of a webhook in the cluster. Logs can be read all the time.
func upgrades(t *testing.T, cluster framework.Cluster) {
	release, _ := lab.UpgradeTarget(t)
	before := lab.Kubectl(t, "get", "pods", "--selector", podsOf(cluster), "-o", "name")
	system := cluster.SystemWorkloads(t)
	cluster.InstallWriteWebhook(t)
	writer, stopReading := cluster.StartWriter(t), cluster.StartLogReader(t)
	time.Sleep(2 * time.Second) // Something is written before.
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
}

// replicas: a second pod of k0s comes, the first one is deleted, and there is one again. Neither a client behind a webhook nor
// one that reads logs notices.
func replicas(t *testing.T, cluster framework.Cluster) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	scale := func(count int) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch",
			fmt.Sprintf(`{"spec":{"replicas":%d,"storage":{"etcd":{"replicas":1}}}}`, count))
		framework.Eventually(t, 3*time.Minute, func() error {
			ready := lab.Kubectl(t, "get", "pods", "--selector", podsOf(cluster), "-o",
				`jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}`)
			if ready+" " != strings.Repeat("True ", count) {
				return fmt.Errorf("of %d pods are ready: %s", count, ready)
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
	assert.LessOrEqual(t, writer.Stop(t), blink)
	assert.LessOrEqual(t, stopReading(), blink)
	assert.Equal(t, system, cluster.SystemWorkloads(t))
}

// controlPlaneGone: conditions tell at once that the control plane is gone, and that it is back. What k0s runs in the cluster
// stays.
func controlPlaneGone(t *testing.T, cluster framework.Cluster) {
	own := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available"}
	inCluster := framework.Condition{Kind: "Cluster", Name: cluster.Name, Type: "ControlPlaneAvailable"}
	system := cluster.SystemWorkloads(t)
	lab.Kubectl(t, "delete", "pod", "--selector", podsOf(cluster), "--grace-period=0", "--force")
	down := cluster.WaitForCondition(t, own.With("False"), 15*time.Second)
	cluster.WaitForCondition(t, inCluster.With("False"), 15*time.Second-down)
	cluster.WaitForCondition(t, own.With("True"), 2*time.Minute)
	cluster.WaitForCondition(t, inCluster.With("True"), 30*time.Second)
	time.Sleep(10 * time.Second) // k0s applies its manifests soon after its start.
	assert.Equal(t, system, cluster.SystemWorkloads(t))
}

// podsOf selects the pods in which k0s runs.
func podsOf(cluster framework.Cluster) string {
	return "k0smotron.io/role=controlplane,cluster.x-k8s.io/cluster-name=" + cluster.Name
}

// workersGrow: there are three workers instead of one, of another release of k0s if there is one, with labels and taints.
// Then there is one again.
func workersGrow(t *testing.T, cluster framework.Cluster) {
	release, sum := lab.UpgradeTarget(t)
	const next = page.Cluster + "-workers-2"
	cluster.Copy(t, "k0sworkerconfigtemplate", cluster.Name+"-workers", next, fmt.Sprintf(`{"spec":{"template":{"spec":{
		"version": %q,
		"nodeLabels": {"example.com/disk": "fast"},
		"nodeTaints": [{"key": "example.com/busy", "value": "yes", "effect": "PreferNoSchedule"}],
		"downloadOptions": {"checksums": [{"arch": %q, "sha256": %q}]}
	}}}}`, release, layout.Arch(), sum))
	change(t, cluster, `{"spec":{"replicas":3,"template":{"spec":{"bootstrap":{"configRef":{"name":"`+next+`"}}}}}}`)
	cluster.WaitForAvailable(t, 8*time.Minute)

	nodes := &corev1.NodeList{}
	require.NoError(t, cluster.Workload(t).List(t.Context(), nodes))
	var joined, made []string
	for _, node := range nodes.Items {
		joined = append(joined, node.Name)
		assert.Equal(t, "fast", node.Labels["example.com/disk"], node.Name)
		assert.Contains(t, node.Spec.Taints,
			corev1.Taint{Key: "example.com/busy", Value: "yes", Effect: corev1.TaintEffectPreferNoSchedule}, node.Name)
	}
	for _, machine := range cluster.List(t, "Machine") {
		made = append(made, machine.GetName())
	}
	assert.Len(t, made, 3)
	assert.ElementsMatch(t, made, joined, "Machines and Nodes")

	change(t, cluster, `{"spec":{"replicas":1}}`)
	awaitMachines(t, cluster, 1)
	assertNoToken(t, cluster.Name)
}

// change patches the workers and waits until Cluster API has taken notice.
func change(t *testing.T, cluster framework.Cluster, patch string) {
	t.Helper()
	name := cluster.Name + "-workers"
	lab.Kubectl(t, "patch", "machinedeployment", name, "--type=merge", "--patch", patch)
	framework.Eventually(t, time.Minute, func() error {
		workers := cluster.Get(t, "MachineDeployment", name)
		observed, _, err := unstructured.NestedInt64(workers.Object, "status", "observedGeneration")
		if err == nil && observed != workers.GetGeneration() {
			err = errors.New("the MachineDeployment was not looked at yet")
		}
		return err
	})
}

func awaitMachines(t *testing.T, cluster framework.Cluster, count int) {
	t.Helper()
	framework.Eventually(t, 3*time.Minute, func() error {
		if there := len(cluster.List(t, "Machine")); there != count {
			return fmt.Errorf("there are %d Machines, not %d", there, count)
		}
		return nil
	})
}
