// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
)

// detectionTimeout is the documented time within which Available reports an unreachable API server.
const detectionTimeout = 2 * time.Minute

// An unreachable API has the symptoms that the troubleshooting page describes, and the page's commands restore the cluster.
func TestRunbook_UnreachableAPI(t *testing.T) {
	cluster := createRunbookCluster(t, "outage", `{spec: {replicas: 3}}`)
	cluster.WaitForStable(t, 3, 2*creationTimeout)
	assertCanary := writeCanary(t, cluster)
	cluster.Step(t, "LoadBalancerDown", loadBalancerDown)
	cluster.Step(t, "TemporaryQuorumLoss", temporaryQuorumLoss)
	cluster.Step(t, "PermanentQuorumLoss", permanentQuorumLoss)
	assertCanary()
}

// Available reports expired certificates, and the documented command renews them. certificatesExpiryDays then triggers a
// rollout before they expire again.
func TestRunbook_ExpiredCertificates(t *testing.T) {
	const validity = 15 * time.Minute // k0s backdates certificates by 5 minutes.
	cluster := createRunbookCluster(t, "expiring",
		fmt.Sprintf(`{spec: {k0sConfigSpec: {k0s: {spec: {api: {ca: {certificatesExpireAfter: %s}}}}}}}`, validity))
	cluster.WaitForStable(t, 1, creationTimeout)
	assertCanary, first := writeCanary(t, cluster), cluster.ControllerNames(t)
	framework.Eventually(t, validity, func() error {
		return checkUnavailable(t, cluster, "the certificate of the API server is not accepted: it has expired")
	})
	_, err := lab.Exec(t, first[0], "sh", "-ec", runbookCommands(t, "Certificates expired"))
	require.NoError(t, err)
	cluster.WaitForCondition(t, available(cluster).With("True"), 3*time.Minute)

	cluster.PatchControlPlane(t, `{"spec":{"rollout":{"before":{"certificatesExpiryDays":90}}}}`)
	waitForReplacement(t, cluster, first)
	assertCanary()
}

// createRunbookCluster creates a cluster without workers. It skips the test unless LONG=1 is set.
func createRunbookCluster(t *testing.T, name, patch string) framework.Cluster {
	t.Helper()
	if !framework.LongRun() {
		t.Skip("skipped: takes 15 minutes; set LONG=1 to run it")
	}
	runInParallel(t, 15*time.Minute)
	return lab.CreateOnMachines(t, name,
		framework.Patch("K0sControlPlane", patch), framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`))
}

// runbookCommands returns the commands under a heading of the troubleshooting page.
func runbookCommands(t *testing.T, heading string) string {
	t.Helper()
	return page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "troubleshooting", "machines.md"), heading)
}

// writeCanary creates a ConfigMap in the workload cluster and returns a function that asserts that it still exists.
func writeCanary(t *testing.T, cluster framework.Cluster) func() {
	t.Helper()
	canary := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kept"}}
	require.NoError(t, cluster.Workload(t).Create(t.Context(), canary))
	return func() {
		assert.NoError(t, cluster.Workload(t).Get(t.Context(), client.ObjectKeyFromObject(canary), canary))
	}
}

func available(cluster framework.Cluster) framework.Condition {
	return framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "Available"}
}

// checkUnavailable checks the message of Available. The status may be False (while existing connections work) or Unknown.
func checkUnavailable(t *testing.T, cluster framework.Cluster, text string) error {
	t.Helper()
	status := lab.Kubectl(t, "get", "k0scontrolplane", cluster.Name, "-o",
		`jsonpath={.status.conditions[?(@.type=="Available")]['status','message']}`)
	if strings.HasPrefix(status, "True") || !strings.Contains(status, text) {
		return fmt.Errorf("condition Available is %s, want False or Unknown with %q", status, text)
	}
	t.Log("Available=" + status)
	return nil
}

// loadBalancerDown checks the documented diagnosis for an unreachable endpoint with healthy controllers.
func loadBalancerDown(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	diagnosis := strings.Split(strings.TrimSpace(runbookCommands(t, "API unreachable")), "\n")
	withLoadBalancerDown(t, cluster, func() {
		cluster.WaitForMessage(t, available(cluster).With("Unknown"), "New connections to", detectionTimeout)
		// The test's KUBECONFIG path does not exist on the machine.
		output, err := lab.Exec(t, before[0], "env", "-u", "KUBECONFIG", "sh", "-ec", diagnosis[len(diagnosis)-1])
		require.NoError(t, err)
		assert.Equal(t, "ok", strings.TrimSpace(output))
	})
	cluster.WaitForCondition(t, available(cluster).With("True"), time.Minute)
	assert.Equal(t, before, cluster.ControllerNames(t))
}

// loseQuorum powers off two of three controllers and checks that the runbook's first command detects the quorum loss. It
// returns the surviving controller, the lost controllers and the runbook's remaining commands.
func loseQuorum(t *testing.T, cluster framework.Cluster) (survivor string, lost []string, commands string) {
	t.Helper()
	names := cluster.ControllerNames(t)
	diagnosis, commands, _ := strings.Cut(runbookCommands(t, "etcd quorum lost"), "\n")
	_, err := lab.Exec(t, names[0], "sh", "-ec", diagnosis)
	require.NoError(t, err, "the quorum check must pass before the power cut")
	for _, name := range names[1:] {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), name))
	}
	cluster.WaitForCondition(t, available(cluster).With("Unknown"), detectionTimeout)
	_, err = lab.Exec(t, names[0], "sh", "-ec", diagnosis)
	require.Error(t, err, "the quorum check must fail after the power cut")
	return names[0], names[1:], commands
}

func temporaryQuorumLoss(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	_, lost, _ := loseQuorum(t, cluster)
	for _, name := range lost {
		require.NoError(t, lab.Agent.Start(t.Context(), name))
	}
	cluster.WaitForCondition(t, available(cluster).With("True"), 5*time.Minute)
	cluster.WaitForStable(t, 3, 5*time.Minute)
	assert.Equal(t, before, cluster.ControllerNames(t))
}

func permanentQuorumLoss(t *testing.T, cluster framework.Cluster) {
	survivor, lost, commands := loseQuorum(t, cluster)
	onSurvivor, _, _ := strings.Cut(commands, "kubectl delete machine")
	out, err := lab.Exec(t, survivor, "timeout", "5m", "sh", "-ec", onSurvivor)
	require.NoError(t, err, out)
	require.NotContains(t, out, "do not continue")
	framework.Eventually(t, time.Minute, func() error {
		return cluster.Workload(t).List(t.Context(), &corev1.NamespaceList{})
	})
	lab.Kubectl(t, slices.Concat([]string{"delete", "machine", "--wait=false"}, lost)...)
	cluster.WaitForStable(t, 3, 15*time.Minute)
	assert.Contains(t, cluster.ControllerNames(t), survivor)
}
