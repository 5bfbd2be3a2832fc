// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// virtualIP is outside the lab's address pools.
const virtualIP = "10.211.0.190"

// TestVirtualIP runs a cluster without a load balancer, on API port 443, on machines whose first interface is isolated.
// Replacing the only controller covers a join, a leave and a failover of the virtual IP.
func TestVirtualIP(t *testing.T) {
	runInParallel(t, 4*time.Minute)
	const isolated = `{spec: {template: {spec: {isolatedInterface: true}}}}`
	cluster := lab.CreateOnMachines(t, "vip",
		framework.Patch("LabCluster", `{spec: {loadBalancer: null}}`),
		framework.Patch("Cluster",
			`{spec: {controlPlaneEndpoint: {host: `+virtualIP+`, port: 443}, clusterNetwork: {apiServerPort: 443}}}`),
		framework.Patch("LabMachineTemplate/vip-controllers", isolated),
		framework.Patch("LabMachineTemplate/vip-workers", isolated),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {nodeAddress: {cidr: `+layout.Subnet+`}}}}}`),
		framework.Patch("K0sControlPlane", `{spec: {k0sConfigSpec: {nodeAddress: {interface: eth0},
			k0s: {spec: {network: {controlPlaneLoadBalancing: {enabled: true, type: Keepalived,
			keepalived: {vrrpInstances: [{virtualIPs: [`+virtualIP+`/24], authPass: lab}]}}}}}}}}`),
	)
	cluster.WaitForAvailable(t, creationTimeout)
	cluster.WaitForStable(t, 1, creationTimeout)
	cluster.Step(t, "ReplaceOnlyController", replaceOnlyController)
	cluster.Step(t, "LogsExecAndWebhook", logsExecAndWebhook)

	addresses, err := lab.Exec(
		t,
		cluster.ControllerNames(t)[0],
		"ip",
		"-4",
		"-brief",
		"address",
		"show",
		"scope",
		"global",
	)
	require.NoError(t, err)
	assert.Regexp(t, `^isolated0 .*\neth0.* `+virtualIP+`/24`, addresses)
}

// logsExecAndWebhook checks the connections that API servers open: to the kubelet of every Node, and to a Service.
func logsExecAndWebhook(t *testing.T, cluster framework.Cluster) {
	content, err := lab.Clusterctl(t.Context(), "get", "kubeconfig", "--namespace="+framework.Namespace, cluster.Name)
	require.NoError(t, err)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, []byte(content), 0o600))
	kubectl := func(want string, args ...string) (output string) {
		framework.Eventually(t, 3*time.Minute, func() error {
			output, err = command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"),
				slices.Concat([]string{"--kubeconfig=" + kubeconfig, "--namespace=kube-system"}, args)...)
			if err == nil && !strings.Contains(output, want) {
				return fmt.Errorf("the output of kubectl %v does not contain %q: %s", args, want, output)
			}
			return err
		})
		return strings.TrimSpace(output)
	}
	for node := range strings.FieldsSeq(kubectl(cluster.Name, "get", "nodes", "-o=jsonpath={.items[*].metadata.name}")) {
		pod := kubectl("pod/", "get", "pods", "-l=k8s-app=kube-proxy", "--field-selector=spec.nodeName="+node, "-o=name")
		kubectl("Version info", "logs", pod)
		kubectl("Kubernetes v", "exec", pod, "--", "kube-proxy", "--version")
	}
	cluster.InstallWriteWebhook(t)
	whileWriting(t, cluster, func() { time.Sleep(3 * time.Second) })
}
