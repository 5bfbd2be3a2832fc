// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// A Cluster with a ClusterClass and a MachineHealthCheck is upgraded and rolled out through its topology.
func TestClusterClass(t *testing.T) {
	runInParallel(t, 3*time.Minute)
	other, _ := lab.UpgradeTarget(t)
	from, to := min(other, lab.K0s().Version), max(other, lab.K0s().Version)
	cluster := lab.CreateOnMachinesFromClass(
		t,
		"classy",
		framework.Patch("Cluster", `{spec: {topology: {version: `+from+`}}}`),
	)
	lab.Kubectl(t, "wait", "k0scontrolplane", cluster.Name, "--for=create", "--timeout=3m")
	cluster.WaitForStable(t, 1, creationTimeout)
	before, now := cluster.ControllerNames(t), time.Now().UTC().Format(time.RFC3339)
	whileWriting(t, cluster, func() {
		lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch",
			fmt.Sprintf(`{"spec":{"topology":{"version":%q,"controlPlane":{"rollout":{"after":%q}}}}}`, to, now))
		waitForReplacement(t, cluster, before)
	})
	assert.Equal(t, to+" "+now, lab.Kubectl(t, "get", "k0scontrolplane", cluster.Name, "-o",
		"jsonpath={.status.version} {.spec.rollout.after}"))
	lab.Kubectl(t, "wait", "machinehealthcheck", cluster.Name, "--for=jsonpath={.status.currentHealthy}=1", "--timeout=3m")
	nodes := &corev1.NodeList{}
	require.NoError(t, cluster.Workload(t).List(t.Context(), nodes))
	require.Len(t, nodes.Items, 1)
	assert.Contains(t, nodes.Items[0].Spec.Taints,
		corev1.Taint{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectNoSchedule})
}
