// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"errors"
	"fmt"
	"os/exec"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// dryRun returns the output of kubectl apply --dry-run=server.
func dryRun(t *testing.T, manifests string, flags ...string) string {
	t.Helper()
	var output []byte
	framework.Eventually(t, 2*time.Minute, func() (err error) { // Other scenarios restart the managers.
		kubectl := exec.CommandContext(t.Context(), lab.Paths.Kubernetes("kubectl"), append([]string{
			"--kubeconfig=" + lab.Paths.Kubeconfig(), "apply", "--dry-run=server", "--filename=-",
		}, flags...)...)
		kubectl.Stdin = strings.NewReader(manifests)
		if output, err = kubectl.CombinedOutput(); err != nil || strings.Contains(string(output), "cannot preview") {
			return errors.Join(err, errors.New(string(output)))
		}
		return nil
	})
	t.Logf("\n%s", output)
	return string(output)
}

// Each preview of a hosted control plane names the pods that the change then replaces.
func TestHostedPreview(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 2*time.Minute)
	const kind = "K0smotronControlPlane"
	cluster := lab.Create(t, "preview-hosted", framework.Remove("MachineDeployment"))
	available := framework.Condition{Kind: kind, Name: cluster.Name, Type: "Available", Status: "True"}
	cluster.WaitForCondition(t, available, rolloutTimeout)
	pods := func(role string) string {
		return lab.Kubectl(t, "get", "pods", "--output=jsonpath={.items[*].metadata.uid}",
			"--selector=cluster.x-k8s.io/cluster-name="+cluster.Name+","+contract.RoleLabel+"="+role)
	}
	var applied []framework.Change
	for _, tc := range []struct{ patch, warning, restarted string }{
		{`spec: {kubeconfigSecretMetadata: {labels: {a: b}}}`, "applied without a restart", ""},
		{`spec: {resources: {limits: {memory: 3Gi}}}`, "restarts the API server without downtime", "controlplane"},
		{
			`spec: {storage: {etcd: {resources: {limits: {memory: 3Gi}}}}}`,
			"restarts the only etcd member; the API will be unavailable briefly", "etcd",
		},
	} {
		before := map[string]string{"controlplane": pods("controlplane"), "etcd": pods("etcd")}
		applied = append(applied, framework.Patch(kind, tc.patch))
		output := dryRun(t, cluster.Manifests(t, applied...), "--server-side", "--force-conflicts")
		assert.Contains(t, output, "Warning: "+tc.warning+"\n")
		assert.Equal(t, 1, strings.Count(output, "restart"))

		generation := lab.Kubectl(t, "patch", kind, cluster.Name, "--type=merge", "--patch", tc.patch,
			"--output=jsonpath={.metadata.generation}")
		lab.Kubectl(t, "wait", kind, cluster.Name, "--timeout=5m", "--for=jsonpath={.status.observedGeneration}="+generation)
		framework.Eventually(t, rolloutTimeout, func() error {
			for role, uid := range before {
				if restarted := !strings.Contains(pods(role), uid); restarted != (role == tc.restarted) {
					return fmt.Errorf("%s: the %s pod was restarted: %t", tc.warning, role, restarted)
				}
			}
			return errors.Join(cluster.CheckCondition(t, available), cluster.CheckCondition(t,
				framework.Condition{Kind: kind, Name: cluster.Name, Type: "RollingOut", Status: "False"}))
		})
	}
}

// Previews of a control plane on Machines change nothing.
func TestMachinesPreview(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, time.Minute)
	cluster := lab.CreateOnMachines(t, "preview-machines", framework.Remove("MachineDeployment"))
	cluster.WaitForStable(t, 1, rolloutTimeout)
	before := cluster.ControllerNames(t)
	version := strings.TrimSuffix(lab.K0s().Version, path.Ext(lab.K0s().Version)) + ".99"
	for spec, warning := range map[string]string{
		"version: " + version:                          "replaces 1 Machine (version)",
		"updateStrategy: InPlace, version: " + version: "updates 1 Machine in place",
		"replicas: 3":                                  "adds 2 Machines",
		"remediation: {maxRetry: 2}":                   "applied without a restart",
	} {
		manifests := cluster.Manifests(t, framework.Patch("K0sControlPlane", "{spec: {"+spec+"}}"))
		assert.Contains(t, dryRun(t, manifests), "Warning: "+warning+"\n")
	}
	assert.Equal(t, before, cluster.ControllerNames(t))
}
