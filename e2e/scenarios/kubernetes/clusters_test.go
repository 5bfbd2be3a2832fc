// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package kubernetes tests workload clusters that run k0s's default network and metrics-server.
// See docs/kubernetes-conformance.md.
package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
	"github.com/k0smotron/k0smotron/e2e/lab/testimages"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
	"github.com/k0smotron/k0smotron/e2e/pinned"
)

const (
	hosted  = "K0smotronControlPlane"
	timeout = 10 * time.Minute

	allSpecs = "Conformance"
	// connectivitySpecs depend on how clients, the API server and pods reach each other.
	connectivitySpecs = "Conformance && (sig-api-machinery || sig-network)"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

func TestHosted(t *testing.T) {
	prepare(t)
	testCluster(t, lab.Create(t, "stock", hostedDefaults("defaults.tar")...), allSpecs)
}

func TestMachines(t *testing.T) {
	prepare(t)
	controllers := framework.Patch("K0sControlPlane", `{spec: {k0sConfigSpec: {
		args: [--ignore-pre-flight-checks], k0s: {spec: {network: null}}, `+preK0sCommands("defaults.tar")+`}}}`)
	cluster := lab.CreateOnMachines(t, "stockmachines", append(twoWorkers("defaults.tar"), controllers)...)
	testCluster(t, cluster, connectivitySpecs)
}

// TestGateway takes its manifests and commands from the guide.
func TestGateway(t *testing.T) {
	const guide = "../../../docs/hosted/gateway.md"
	traefik := lab.Traefik(t, "--providers.kubernetesingressnginx")
	prepare(t)
	lab.ExportNodeProxyImage(t, archivePath("node-proxy.tar"))
	lab.StartProgram(t, traefik)
	lab.ApplyForTest(t, page.Blocks(t, guide, "Ingress", "yaml"))
	lab.ServeGatewayDNS(t, "amber")
	changes := append(hostedDefaults("defaults.tar", "node-proxy.tar"),
		framework.Patch(hosted, `{spec: {service: null}}`),
		framework.Patch(hosted, page.Blocks(t, guide, "2. Create a cluster", "yaml")))
	cluster := lab.Create(t, "amber", changes...)
	cluster.WaitForAvailable(t, timeout)

	var script strings.Builder
	for line := range strings.Lines(page.Blocks(t, guide, "3. Verify", "console")) {
		if input, found := strings.CutPrefix(line, "$ "); found {
			script.WriteString(input)
		}
	}
	want := `(?s)amber +amber +true +True +\S+ +amber\.k8s\.example +8443(.*k0smotron-node-proxy-\w+ +1/1 +Running){2}`
	shell{lab.Paths.Kubeconfig()}.waitFor(t, want, "cd "+t.TempDir()+"\n"+script.String())
	testCluster(t, cluster, connectivitySpecs)
}

func testCluster(t *testing.T, cluster framework.Cluster, specs string) {
	cluster.WaitForAvailable(t, timeout)
	sh := shell{filepath.Join(t.TempDir(), "kubeconfig")}
	kubeconfig := lab.Kubectl(t, "get", "secret", cluster.Name+"-kubeconfig", "--template={{.data.value | base64decode}}")
	require.NoError(t, os.WriteFile(sh.kubeconfig, []byte(kubeconfig), 0o600))
	cluster.Step(t, "Defaults", func(t *testing.T, _ framework.Cluster) { testDefaults(t, sh) })
	if reports := os.Getenv("CONFORMANCE_REPORTS"); reports != "" {
		dir := filepath.Join(reports, strings.TrimPrefix(t.Name(), "Test"))
		t.Run("Conformance", func(t *testing.T) {
			loadConformanceImages(t, cluster)
			testConformance(t, sh, specs, dir)
		})
	}
}

// hostedDefaults removes the lab's overrides of the network and metrics-server.
func hostedDefaults(archives ...string) []framework.Change {
	return append(twoWorkers(archives...),
		framework.Patch(hosted, `{spec: {controlPlaneFlags: null, k0sConfig: {spec: {network: null}}}}`))
}

func twoWorkers(archives ...string) []framework.Change {
	return []framework.Change{
		framework.Patch("MachineDeployment", `{spec: {replicas: 2}}`),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {`+preK0sCommands(archives...)+`}}}}`),
	}
}

// preK0sCommands removes the lab's pod network from a machine, and preloads image archives.
func preK0sCommands(archives ...string) string {
	commands := []string{"rm /etc/cni/net.d/10-lab.conflist", "ip route flush root 10.244.0.0/16"}
	for _, name := range archives {
		commands = append(commands, fmt.Sprintf("cp %s/lab/%s /var/lib/k0s/images/", workerimages.SharedDir, name))
	}
	return "preK0sCommands: [" + strings.Join(commands, ", ") + "]"
}

// archivePath returns a path in a directory that every machine mounts.
func archivePath(name string) string { return filepath.Join(lab.Paths.Programs(), "lab", name) }

func prepare(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	_, err := lab.InstallPackages(t.Context(), testimages.Packages())
	require.NoError(t, err)
	build(t, testimages.Family)
	names, err := lab.K0s().DefaultImages(t.Context())
	require.NoError(t, err)
	writeImages(t, "defaults.tar", append(names, "registry.k8s.io/e2e-test-images/agnhost:lab"))
}

func build(t *testing.T, selector string) {
	builder := pinned.Builder{Repo: lab.Paths.Repo, Cache: lab.Paths.Cache, Progress: os.Stdout}
	_, err := builder.Binaries(t.Context(), selector)
	require.NoError(t, err)
}

func writeImages(t *testing.T, archive string, names []string) {
	source, err := lifecycle.ModuleDir(t.Context(), lab.Paths, testimages.Family, "k8s.io/kubernetes")
	require.NoError(t, err)
	require.NoError(t, testimages.Write(t.Context(), lab.Paths, archivePath(archive), source, names))
}

// shell runs clients with a kubeconfig.
type shell struct{ kubeconfig string }

// command uses the machines' DNS server in a private mount namespace, so that the gateway's host names resolve.
func (s shell) command(t *testing.T, args ...string) *exec.Cmd {
	resolver := filepath.Join(t.TempDir(), "resolv.conf")
	require.NoError(t, os.WriteFile(resolver, []byte("nameserver "+layout.HostIP+"\n"), 0o644))
	prefix := []string{"--mount", "sh", "-ec", `mount --bind "$0" /etc/resolv.conf; exec "$@"`, resolver}
	cmd := exec.CommandContext(t.Context(), "unshare", slices.Concat(prefix, args)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+s.kubeconfig, "PATH="+lab.Paths.ClientPath()+":"+os.Getenv("PATH"),
		"KUBECACHEDIR="+filepath.Join(filepath.Dir(s.kubeconfig), "kubectl-cache"), "CLUSTERCTL_DISABLE_VERSIONCHECK=true")
	return cmd
}

// waitFor runs a script until it succeeds and its output matches a regular expression, and returns the submatches.
func (s shell) waitFor(t *testing.T, pattern, script string) (match []string) {
	t.Helper()
	var output []byte
	framework.Eventually(t, timeout, func() (err error) {
		if output, err = s.command(t, "timeout", "60", "sh", "-ec", script).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", script, err, output)
		}
		if match = regexp.MustCompile(pattern).FindStringSubmatch(string(output)); match == nil {
			return fmt.Errorf("%s: the output does not match %s:\n%s", script, pattern, output)
		}
		return nil
	})
	t.Logf("$ %s\n%s", script, output)
	return match
}
