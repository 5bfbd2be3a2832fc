// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// Two workers behind a hosted control plane move to the next minor version without being replaced.
func TestHostedWorkersInPlace(t *testing.T) {
	from, to := releases(t, 12*time.Minute)
	lab.InstallInPlaceExtension(t)
	cluster := lab.Create(t, "edge", framework.WithRelease(from), framework.WithInPlaceWorkers(),
		// The host is allowed, so that no NetworkPolicy hides a request from the k0s pod.
		framework.Patch("K0smotronControlPlane", `{spec: {workerUpdateStrategy: InPlace,
			isolation: {mode: Strict, allowedEgress: [{cidr: `+layout.HostIP+`/32}]}}}`),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {useSystemHostname: false}}}}`),
		framework.Patch("MachineDeployment",
			`{spec: {replicas: 2, template: {spec: {deletion: {nodeDrainTimeoutSeconds: 45}}}}}`))
	cluster.WaitForAvailable(t, rolloutTimeout)
	cluster.WaitForRelease(t, from, 2, rolloutTimeout)
	before, writer := workerIdentities(t, cluster), cluster.StartWriter(t)

	cluster.Step(t, "PreviousPodIgnoresAutopilot", attackHostedPod)
	cluster.Step(t, "WaitsForControlPlane", func(t *testing.T, cluster framework.Cluster) {
		cluster.SetWorkerRelease(t, framework.Release{Version: to.Version, Checksum: strings.Repeat("a", 64)})
		waitForWorkerMessage(t, cluster, "upgrade the control plane")
	})
	cluster.Step(t, "ForeignPlan", func(t *testing.T, cluster framework.Cluster) {
		remove := createInWorkload(t, cluster, fmt.Sprintf(controllerPlan, layout.Arch(), "http://unused", "missing"))
		cluster.SetHostedRelease(t, to)
		waitForWorkerMessage(t, cluster, "Plan that k0smotron did not create")
		remove()
	})
	cluster.Step(t, "WrongChecksumIsReverted", func(t *testing.T, cluster framework.Cluster) {
		waitForWorkerMessage(t, cluster, "different checksum")
		// The previous template may have had no checksums, and a ClusterClass gives it a new name.
		workers := cluster.Name + "-workers"
		cluster.Copy(
			t,
			"k0sworkerconfigtemplate",
			workers,
			workers+"-old",
			`{"spec":{"template":{"spec":{"downloadOptions":null}}}}`,
		)
		lab.Kubectl(t, "patch", "machinedeployment", workers, "--type=merge", "--patch", fmt.Sprintf(
			`{"spec":{"template":{"spec":{"version":%q,"bootstrap":{"configRef":{"name":"%s-old"}}}}}}`,
			from.Kubernetes(),
			workers,
		))
		waitForIdleWorkers(t, cluster, from)
	})
	cluster.Step(t, "Upgrade", func(t *testing.T, cluster framework.Cluster) {
		remove := blockWorkerDrains(t, cluster)
		cluster.SetWorkerRelease(t, to)
		waitForWorkerMessage(t, cluster, "default/guarded-")
		lab.Kubectl(t, "--namespace", framework.BootstrapManager, "delete", "pods", "--selector=control-plane=in-place",
			"--force", "--grace-period=0")
		remove()
		t.Logf("updated both workers in %s", waitForIdleWorkers(t, cluster, to))
		cluster.WaitForRelease(t, to, 2, rolloutTimeout)
	})
	cluster.Step(t, "PodIgnoresAutopilot", attackHostedPod)
	writer.Stop(t)
	assert.Equal(t, before, workerIdentities(t, cluster))
}

// A worker that cannot download k0s has no Node to update, so correcting its template replaces the Machine.
func TestHostedWorkerNeverJoined(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 4*time.Minute)
	lab.InstallInPlaceExtension(t)
	version, checksum := lab.UpgradeTarget(t)
	cluster := lab.Create(t, "never-joined", framework.WithInPlaceWorkers(),
		framework.WithRelease(framework.Release{Version: lab.K0s().Version, Checksum: strings.Repeat("a", 64)}),
		framework.Patch("K0smotronControlPlane", `{spec: {workerUpdateStrategy: InPlace}}`))
	waitForWorkerCondition(t, cluster, "BootstrapConfigReady", "checksum mismatch")

	failed, corrected := cluster.List(t, "Machine")[0].GetName(), framework.Release{Version: version, Checksum: checksum}
	cluster.SetWorkerRelease(t, corrected)
	lab.Kubectl(t, "wait", "--for=delete", "machine", failed, "--timeout=5m")
	waitForIdleWorkers(t, cluster, corrected)
}

// A cluster opts in after its worker has joined, and the update of that worker fails in several ways.
func TestHostedWorkerFailures(t *testing.T) {
	from, to := releases(t, 18*time.Minute)
	lab.InstallInPlaceExtension(t)
	cluster := lab.Create(t, "late-opt-in", framework.WithRelease(from), framework.WithInPlaceWorkers(),
		framework.Patch("MachineDeployment", `{spec: {template: {spec: {deletion: {nodeDrainTimeoutSeconds: 30}}}}}`))
	cluster.WaitForAvailable(t, rolloutTimeout)
	cluster.Step(t, "ReplacedWithoutOptIn", func(t *testing.T, cluster framework.Cluster) {
		before := cluster.Machine(t)
		cluster.SetWorkerRelease(t, from) // Only the name of the template changes.
		lab.Kubectl(t, "wait", "--for=delete", "machine", before, "--timeout=10m")
		waitForIdleWorkers(t, cluster, from)
	})
	worker := cluster.Machine(t)
	cluster.Step(t, "PowerCutAfterLateOptIn", func(t *testing.T, cluster framework.Cluster) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
			"--patch", `{"spec":{"workerUpdateStrategy":"InPlace"}}`)
		waitForAutopilotProfile(t, cluster, from)
		cluster.SetHostedRelease(t, to)
		cluster.SetWorkerRelease(t, to)
		waitForWorkerMessage(t, cluster, "systemctl restart k0sworker")
		_, err := lab.Agent.Signal(t.Context(), worker, machine.Signal{Name: "TERM", Process: "k0s", Argument: "worker"})
		require.NoError(t, err)
		cutWorkerPowerAtSwap(t, cluster, worker)
		waitForIdleWorkers(t, cluster, to)
		assert.Equal(t, worker, cluster.Machine(t))
	})
	cluster.Step(t, "StalledDownloadOfBrokenBinary", func(t *testing.T, cluster framework.Cluster) {
		serveBrokenWorkerBuild(t, cluster, to)
		waitForWorkerMessage(t, cluster, "the download failed, stalled")
		waitForWorkerMessage(t, cluster, "correct the MachineDeployment and delete the Machine")
		cluster.SetWorkerRelease(t, to)
		lab.Kubectl(t, "delete", "machine", worker, "--timeout=10m")
		waitForIdleWorkers(t, cluster, to)
	})
}

func workerIdentities(t *testing.T, cluster framework.Cluster) []string {
	t.Helper()
	var uids []string
	for _, worker := range cluster.List(t, "Machine") {
		uids = append(uids, string(worker.GetUID()))
	}
	for _, node := range workerNodes(t, cluster) {
		uids = append(uids, string(node.UID))
	}
	return uids
}

func workerNodes(t *testing.T, cluster framework.Cluster) []corev1.Node {
	t.Helper()
	nodes, workload := &corev1.NodeList{}, cluster.Workload(t)
	framework.Eventually(t, time.Minute, func() error { return workload.List(t.Context(), nodes) })
	return nodes.Items
}

// waitForWorkerMessage waits for a text in the Updating condition of any Machine.
func waitForWorkerMessage(t *testing.T, cluster framework.Cluster, text string) {
	t.Helper()
	waitForWorkerCondition(t, cluster, "Updating", text)
}

func waitForWorkerCondition(t *testing.T, cluster framework.Cluster, conditionType, text string) {
	t.Helper()
	framework.Eventually(t, rolloutTimeout, func() error {
		var messages []string
		for _, worker := range cluster.List(t, "Machine") {
			condition, _ := progress.Condition(&worker, conditionType)
			if messages = append(messages, condition.Message); strings.Contains(condition.Message, text) {
				t.Log(worker.GetName(), condition.Message)
				return nil
			}
		}
		return fmt.Errorf("no Machine reports %q: %q", text, messages)
	})
}

// waitForIdleWorkers waits until all workers specify and run the release, and checks that no update has left anything
// behind.
func waitForIdleWorkers(t *testing.T, cluster framework.Cluster, release framework.Release) time.Duration {
	t.Helper()
	const status = `{.spec.version} {.status.nodeInfo.kubeletVersion} ` +
		`{.status.conditions[?(@.type=="UpToDate")].status} {.status.conditions[?(@.type=="Available")].status},`
	want := release.Kubernetes() + " " + release.Kubernetes() + " True True,"
	elapsed := framework.Eventually(t, rolloutTimeout, func() error {
		time.Sleep(3 * time.Second)
		got := lab.Kubectl(t, "get", "machines", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name,
			"--output=jsonpath={range .items[*]}"+status+"{end}")
		if got == "" || strings.ReplaceAll(got, want, "") != "" {
			return fmt.Errorf("the Machines report %q, want %q", got, want)
		}
		return nil
	})
	plan, err := autopilot.ReadPlan(t.Context(), cluster.Workload(t))
	require.NoError(t, err)
	assert.Zero(t, plan)
	for _, node := range workerNodes(t, cluster) {
		assert.False(t, node.Spec.Unschedulable, node.Name)
		assert.Zero(t, autopilot.ParseSignal(&node), node.Name)
	}
	return elapsed
}

func waitForAutopilotProfile(t *testing.T, cluster framework.Cluster, release framework.Release) {
	t.Helper()
	workload, minor := cluster.Workload(t), strings.Split(release.Version, ".")[1]
	key := client.ObjectKey{Namespace: "kube-system", Name: "worker-config-default-1." + minor}
	framework.Eventually(t, rolloutTimeout, func() error {
		profile := &corev1.ConfigMap{}
		if err := workload.Get(t.Context(), key, profile); err != nil || profile.Data["autopilotDisabled"] != "true" {
			return err
		}
		return errors.New("the worker profile disables autopilot")
	})
}

func cutWorkerPowerAtSwap(t *testing.T, cluster framework.Cluster, worker string) {
	t.Helper()
	workload, key := cluster.Workload(t), client.ObjectKey{Name: workerNodes(t, cluster)[0].Name}
	var stage autopilot.Stage
	require.Eventually(t, func() bool {
		node := &corev1.Node{}
		err := workload.Get(t.Context(), key, node)
		stage = autopilot.ParseSignal(node).Stage
		return err == nil && !stage.Abortable()
	}, rolloutTimeout, 200*time.Millisecond)
	require.NoError(t, lab.Agent.PowerCut(t.Context(), worker))
	require.NoError(t, lab.Agent.Start(t.Context(), worker))
	t.Logf("cut the power in stage %s", stage)
}

// serveBrokenWorkerBuild switches the workers to a build that exits immediately. Its first download stalls.
func serveBrokenWorkerBuild(t *testing.T, cluster framework.Cluster, release framework.Release) {
	t.Helper()
	binary := []byte("#!/bin/sh\nexit 1\n")
	var requests atomic.Int32
	mirror := framework.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			<-r.Context().Done()
		}
		_, _ = w.Write(binary)
	}))
	mirror.Start()
	workers := cluster.Name + "-workers"
	cluster.Copy(t, "k0sworkerconfigtemplate", workers, workers+"-broken", fmt.Sprintf(`{"spec":{"template":{"spec":{
		"version":"%s.99","downloadURL":%q,"downloadOptions":{"checksums":[{"arch":%q,"sha256":"%x"}]}}}}}`,
		release.Kubernetes(), mirror.URL, layout.Arch(), sha256.Sum256(binary)))
	lab.Kubectl(t, "patch", "machinedeployment", workers, "--type=merge", "--patch",
		`{"spec":{"template":{"spec":{"bootstrap":{"configRef":{"name":"`+workers+`-broken"}}}}}}`)
}

// blockWorkerDrains runs a pod that cannot be evicted on every Node.
func blockWorkerDrains(t *testing.T, cluster framework.Cluster) (remove func()) {
	t.Helper()
	for _, node := range workerNodes(t, cluster) {
		createInWorkload(t, cluster, fmt.Sprintf(`apiVersion: v1
kind: Pod
metadata: {namespace: default, generateName: guarded-, labels: {app: guarded}}
spec: {nodeName: %s, terminationGracePeriodSeconds: 1, containers: [{name: hello, image: %q}]}`,
			node.Name, workerimages.Hello))
	}
	workload := cluster.Workload(t)
	require.Eventually(t, func() bool { // A pending pod is evicted regardless of its budget.
		pods := &corev1.PodList{}
		err := workload.List(t.Context(), pods, client.MatchingLabels{"app": "guarded"},
			client.MatchingFields{"status.phase": "Pending"})
		return err == nil && len(pods.Items) == 0
	}, rolloutTimeout, time.Second)
	return createInWorkload(t, cluster, `apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {namespace: default, name: guarded}
spec: {minAvailable: 9, selector: {matchLabels: {app: guarded}}}`)
}

func createInWorkload(t *testing.T, cluster framework.Cluster, manifest string) (remove func()) {
	t.Helper()
	objects, err := dist.Parse([]byte(manifest))
	require.NoError(t, err)
	workload := cluster.Workload(t)
	require.NoError(t, workload.Create(t.Context(), objects[0]))
	return func() { require.NoError(t, workload.Delete(t.Context(), objects[0])) }
}
