// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// TestHostileInput verifies that a namespace user, a workload cluster admin and an arbitrary pod cannot run commands in
// a manager, crash a container or block status updates. It runs alone because other scenarios restart the managers.
func TestHostileInput(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	framework.TrackInputs(t, "controlplane-machines")
	cluster := lab.Create(t, "hostile", fastStart(), withoutWorkers())
	available := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"}
	cluster.WaitForCondition(t, available, 5*time.Minute)
	restarts := func() string {
		const counts = "jsonpath={.items[*].status.containerStatuses[*].restartCount}"
		return lab.Kubectl(t, "get", "pods", "-l", hostedPods(cluster, "controlplane,etcd"), "-o", counts) + " " +
			lab.Kubectl(t, "get", "pods", "-A", "-l", "control-plane=controller-manager", "-o", counts)
	}
	before := restarts()

	t.Run("PatchExpansion", func(t *testing.T) { expandPatch(t, cluster) })
	t.Run("ConnectionFlood", func(t *testing.T) { floodSidecars(t, cluster) })
	t.Run("OversizedEvent", func(t *testing.T) { createOversizedEvent(t, cluster) })
	t.Run("ExecPluginOnMachines", func(t *testing.T) { execPluginOnMachines(t, cluster) })
	t.Run("ExecPluginHosted", func(t *testing.T) { execPluginHosted(t, cluster) })

	cluster.WaitForCondition(t, available, 2*time.Minute)
	assert.Equal(t, before, restarts())
}

func hostedPods(cluster framework.Cluster, roles string) string {
	return fmt.Sprintf("cluster.x-k8s.io/cluster-name=%s,k0smotron.io/role in (%s)", cluster.Name, roles)
}

func expandPatch(t *testing.T, cluster framework.Cluster) {
	var operations strings.Builder
	for i := range 18 {
		fmt.Fprintf(&operations, "- {op: copy, from: /spec, path: /spec/x%d}\n", i)
	}
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil,
		`{"spec":{"patches":[{"target":{"kind":"Deployment"},"patch":{"type":"json","content":%q}}]}}`, &operations))
	err := lab.Client.Patch(t.Context(), cluster.Get(t, controlPlane, cluster.Name), patch, client.DryRunAll)
	require.ErrorContains(t, err, "exceeding the limit")
}

// floodSidecars opens 900 connections per port. The sidecar must close the oldest ones and continue to serve.
func floodSidecars(t *testing.T, cluster framework.Cluster) {
	const script = `set -e
exec 3<>/dev/tcp/$1/$2
for _ in {1..900}; do exec {fd}<>/dev/tcp/$1/$2; done
timeout 1 cat <&3
[ "$2" = 9445 ] || curl --noproxy '*' -fsS --max-time 5 "http://$1:$2/readyz"`
	for port, role := range map[string]string{"9444": "controlplane", "9445": "controlplane", "2382": "etcd"} {
		ip := lab.Kubectl(t, "get", "pods", "-l", hostedPods(cluster, role), "-o", "jsonpath={.items[0].status.podIP}")
		args := command.InNetns(layout.MgmtNetns, "timeout", "60", "bash", "-c", script, "flood", ip, port)
		assert.NoError(t, command.Run(t.Context(), args[0], args[1:]...), "port %s", port)
	}
}

func createOversizedEvent(t *testing.T, cluster framework.Cluster) {
	applied := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "ConfigurationApplied"}
	cluster.WaitForCondition(t, applied.With("True"), 2*time.Minute)
	event := &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "oversized"},
		InvolvedObject: corev1.ObjectReference{Kind: "ClusterConfig", Namespace: metav1.NamespaceSystem, Name: "k0s"},
		Reason:         "FailedReconciling", Message: strings.Repeat("x", 40_000),
		LastTimestamp: metav1.NewTime(time.Now().Add(time.Hour)),
	}
	require.NoError(t, cluster.Workload(t).Create(t.Context(), event))
	// Changing a field that the manager owns makes the manager apply the configuration again and read the Events.
	workload(t, cluster.Name, "-n", metav1.NamespaceSystem, "patch", "clusterconfig", "k0s", "--type=merge",
		"-p", `{"spec":{"telemetry":{"enabled":true}}}`)
	cluster.WaitForMessage(t, applied.With("False"), "x... (truncated)", 2*time.Minute)
	require.NoError(t, cluster.Workload(t).Delete(t.Context(), event))
}

// pluginFlag appears in a manager's log, as an unknown flag, if the credential plugin runs.
const pluginFlag = "--credential-plugin-ran"

// execKubeconfig returns the cluster's kubeconfig, base64-encoded, with the manager's own binary as credential plugin.
func execKubeconfig(t *testing.T, cluster framework.Cluster) string {
	config, err := clientcmd.LoadFromFile(kubeconfig(t, cluster.Name))
	require.NoError(t, err)
	config.AuthInfos[cluster.Name+"-admin"] = &clientcmdapi.AuthInfo{Exec: &clientcmdapi.ExecConfig{
		Command: "/proc/self/exe", Args: []string{pluginFlag}, APIVersion: "client.authentication.k8s.io/v1beta1",
	}}
	content, err := clientcmd.Write(*config)
	require.NoError(t, err)
	return base64.StdEncoding.EncodeToString(content)
}

func managerLog(t *testing.T, manager string) string {
	return lab.Kubectl(t, "-n", manager, "logs", "deployment/"+manager+"-controller-manager", "--since=3m")
}

func execPluginHosted(t *testing.T, cluster framework.Cluster) {
	secret := cluster.Name + "-kubeconfig"
	// The manager cannot repair an immutable Secret, so the next probe uses it.
	lab.Kubectl(t, "patch", "secret", secret, "-p",
		fmt.Sprintf(`{"immutable":true,"data":{"value":%q}}`, execKubeconfig(t, cluster)))
	defer lab.Kubectl(t, "delete", "secret", secret, "--wait=false")
	framework.Eventually(t, 2*time.Minute, func() error {
		return reportsRejectedPlugin(fmt.Sprint(cluster.Get(t, controlPlane, cluster.Name).Object["status"]))
	})
	assert.NotContains(t, managerLog(t, framework.ControlPlaneManager), pluginFlag)
}

// execPluginOnMachines uses a Cluster without an endpoint, whose kubeconfig is not repaired. No Machine is created.
func execPluginOnMachines(t *testing.T, cluster framework.Cluster) {
	defer lab.Kubectl(t, "delete", "cluster/plugin", "k0scontrolplane/plugin", "secret/plugin-kubeconfig",
		"--ignore-not-found", "--timeout=2m")
	lab.Apply(t, `
apiVersion: v1
kind: Secret
metadata: {name: plugin-kubeconfig, labels: {cluster.x-k8s.io/cluster-name: plugin}}
type: cluster.x-k8s.io/secret
data: {value: `+execKubeconfig(t, cluster)+`}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlane
metadata: {name: plugin}
spec:
  version: v1.36.3+k0s
  machineTemplate:
    spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: LabMachineTemplate, name: plugin}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: plugin}
spec:
  controlPlaneRef: {apiGroup: controlplane.cluster.x-k8s.io, kind: K0sControlPlane, name: plugin}
`)
	for _, manager := range []string{framework.MachinesManager, framework.BootstrapManager} {
		framework.Eventually(t, time.Minute, func() error { return reportsRejectedPlugin(managerLog(t, manager)) })
		assert.NotContains(t, managerLog(t, manager), pluginFlag)
	}
}

func reportsRejectedPlugin(text string) error {
	if want := "exec is not allowed"; !strings.Contains(text, want) {
		return fmt.Errorf("%q has not been reported", want)
	}
	return nil
}
