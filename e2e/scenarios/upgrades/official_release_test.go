// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// A controller and a worker are installed and upgraded in place without a URL or checksums in the spec. A local server
// takes the place of GitHub. The machines and the workers' extension connect directly, and the control plane provider uses
// a proxy. The scenario reconfigures the managers, so it runs alone.
func TestInPlaceFromOfficialRelease(t *testing.T) {
	framework.TrackInputs(t, "bootstrap", "controlplane-machines")
	lab.RequireRealK0s(t)
	next, found := lab.OtherK0s(k0s.NextBinaryEnvVar)
	if !found {
		t.Skipf("set %s to another k0s build", k0s.NextBinaryEnvVar)
	}
	server := githubtest.Start(t)
	server.ListenDirect(t, layout.HostIP)
	for _, binary := range []k0s.Binary{lab.K0s(), next} {
		content, err := os.ReadFile(binary.Path)
		require.NoError(t, err)
		server.AddK0sRelease(binary.Version, content)
	}
	caBundle := []string{"configmap", "k0smotron-ca-bundle", "--from-literal=ca.crt=" + string(server.CA)}
	configureManager(t, framework.BootstrapManager, caBundle...)
	configureManager(t, framework.MachinesManager, "secret", "generic", "k0smotron-proxy",
		"--from-literal=HTTPS_PROXY="+server.ListenProxy(t, layout.HostIP),
		"--from-literal=NO_PROXY=.svc,"+layout.ServiceCIDR+","+layout.Subnet)
	lab.InstallInPlaceExtension(t)
	lab.Kubectl(t, "--namespace", framework.BootstrapManager, "patch", "deployment",
		framework.InPlaceExtension+"-controller-manager", "--patch", fmt.Sprintf(
			`{"spec":{"template":{"spec":{"hostAliases":[{"ip":%q,"hostnames":["github.com",%q]}]}}}}`,
			layout.HostIP, githubtest.AssetHost))

	defaults := fmt.Sprintf(`{downloadURL: null, downloadOptions: null, preK0sCommands: [
		"echo %s github.com %s >>/etc/hosts", "echo %s | base64 -d >>/etc/ssl/certs/ca-certificates.crt"]}`,
		layout.HostIP, githubtest.AssetHost, base64.StdEncoding.EncodeToString(server.CA))
	cluster := lab.CreateOnMachines(t, "official", framework.WithInPlaceWorkers(),
		framework.Patch("K0sControlPlane", `{spec: {updateStrategy: InPlace, k0sConfigSpec: `+defaults+`}}`),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: `+defaults+`}}}`))
	cluster.WaitForStable(t, 1, rolloutTimeout)
	cluster.WaitForRelease(t, framework.Release{Version: lab.K0s().Version}, 2, rolloutTimeout)
	before := uidsByMachine(t, cluster)

	cluster.PatchControlPlane(t, fmt.Sprintf(`{"spec":{"version":%q}}`, next.Version))
	waitForRollout(t, cluster, "certificate signed by unknown authority")
	t.Log(rolloutMessage(t, cluster))
	configureManager(t, framework.MachinesManager, caBundle...)

	workers := cluster.Name + "-workers"
	cluster.Copy(t, "k0sworkerconfigtemplate", workers, workers+"-next",
		fmt.Sprintf(`{"spec":{"template":{"spec":{"version":%q}}}}`, next.Version))
	lab.Kubectl(t, "patch", "machinedeployment", workers, "--type=merge", "--patch",
		fmt.Sprintf(`{"spec":{"template":{"spec":{"bootstrap":{"configRef":{"name":"%s-next"}}}}}}`, workers))
	for machine := range before {
		framework.Eventually(t, rolloutTimeout, func() error {
			status, err := lab.Exec(t, machine, "k0s", "status")
			if err == nil && !strings.Contains(status, "Version: "+next.Version) {
				return fmt.Errorf("%s reports %s", machine, status)
			}
			return err
		})
		t.Logf("%s runs %s", machine, next.Version)
	}
	cluster.WaitForRelease(t, framework.Release{Version: next.Version}, 2, rolloutTimeout)
	assert.Equal(t, before, uidsByMachine(t, cluster), "no Machine may be replaced")
}

// configureManager runs `kubectl create` in a manager's namespace and restarts the manager, as docs/network-access.md
// describes. The configuration is removed when the test ends.
func configureManager(t *testing.T, manager string, create ...string) {
	restart := func() {
		lab.Kubectl(t, "--namespace", manager, "rollout", "restart", "deployment")
		lab.Kubectl(t, "--namespace", manager, "rollout", "status", "deployment", "--timeout=3m")
	}
	lab.Apply(
		t,
		lab.Kubectl(
			t,
			append([]string{"--namespace", manager, "create"}, append(create, "--dry-run=client", "-oyaml")...)...),
	)
	t.Cleanup(func() {
		lab.Kubectl(t, "--namespace", manager, "delete", "--ignore-not-found",
			"configmap/k0smotron-ca-bundle", "secret/k0smotron-proxy")
		restart()
	})
	restart()
}
