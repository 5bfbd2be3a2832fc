// SPDX-License-Identifier: Apache-2.0

//go:build templates

package templates_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// root is the root of the repository.
const root = "../.."

// startManagementCluster starts an API server with all CRDs and the admission webhooks of Cluster API and k0smotron.
// capi is the directory that contains the Cluster API binaries.
func startManagementCluster(t *testing.T, capi string) *testenv.Environment {
	t.Helper()
	core := moduleDirectory(t, "sigs.k8s.io/cluster-api")
	environment, err := testenv.Start(testenv.Options{CRDPaths: infrastructureCRDs(t), AllCoreCRDs: true})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, environment.Stop()) })

	flags := map[string][]string{
		"controlplane-incluster": {"--pod-image=unused"},
		"controlplane-machines":  {"--pod-image=unused"},
	}
	for _, provider := range dist.Providers() {
		manifests, err := dist.Render(root, provider)
		require.NoError(t, err)
		components := filepath.Join(t.TempDir(), provider.Components)
		require.NoError(t, os.WriteFile(components, manifests.YAML, 0o600))
		_, err = envtest.InstallCRDs(environment.Config,
			envtest.CRDInstallOptions{Paths: []string{components}, MaxTime: time.Minute})
		require.NoError(t, err)
		if !strings.Contains(string(manifests.YAML), "kind: ValidatingWebhookConfiguration") {
			continue
		}
		manager := filepath.Join(t.TempDir(), provider.Product)
		run(t, exec.Command("go", "build", "-C", filepath.Join(root, provider.Directory), "-o", manager, "."))
		serveWebhooks(t, environment, components, manager, flags[provider.Directory]...)
	}
	serveWebhooks(t, environment, filepath.Join(core, "core/config/webhook/manifests.yaml"),
		filepath.Join(capi, "capi-manager"), "--feature-gates=ClusterTopology=true")
	return environment
}

// serveWebhooks installs the webhook configurations in a manifest file and runs their manager until the test finishes.
func serveWebhooks(t *testing.T, environment *testenv.Environment, manifests, binary string, flags ...string) {
	t.Helper()
	webhooks := envtest.WebhookInstallOptions{Paths: []string{manifests}, MaxTime: time.Minute}
	require.NoError(t, webhooks.Install(environment.Config))
	t.Cleanup(func() { assert.NoError(t, webhooks.Cleanup()) })
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, environment.Kubeconfig(), 0o600))

	port := strconv.Itoa(webhooks.LocalServingPort)
	manager := exec.CommandContext(t.Context(), binary, append([]string{
		"--webhook-port=" + port, "--webhook-cert-dir=" + webhooks.LocalServingCertDir,
		"--health-addr=0", "--diagnostics-address=0", "--leader-elect=false",
		"--watch-filter=none", // No object has this label, so the controllers are idle.
	}, flags...)...)
	manager.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig)
	var log strings.Builder
	manager.Stderr = &log
	require.NoError(t, manager.Start())
	t.Cleanup(func() {
		err := manager.Wait()
		assert.False(t, manager.ProcessState.Exited(), "%s exited early: %v\n%s", binary, err, &log)
	})
	require.Eventually(t, func() bool {
		connection, err := net.Dial("tcp", net.JoinHostPort(webhooks.LocalServingHost, port))
		return err == nil && connection.Close() == nil
	}, 2*time.Minute, 100*time.Millisecond, "%s does not serve its webhooks", binary)
}

// run returns the trimmed standard output of a command that must succeed.
func run(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	command.Stderr = &stderr
	stdout, err := command.Output()
	require.NoError(t, err, "%s\n%s", command, &stderr)
	return strings.TrimSpace(string(stdout))
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(content)
}
