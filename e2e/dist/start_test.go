// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package dist_test

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

// TestRelease_ManagersStart runs the manager of every released image against an API server, using QEMU for the
// architecture that is not the host's.
func TestRelease_ManagersStart(t *testing.T) {
	layout := builtRelease(t)
	c, environment := startAPIServer(t)
	capi := strings.TrimSpace(shell{}.run(t, "go", "list", "-m", "-f={{.Dir}}", "sigs.k8s.io/cluster-api"))
	_, err := envtest.InstallCRDs(environment.Config, envtest.CRDInstallOptions{
		Paths: []string{
			filepath.Join(capi, "core", "config", "crd", "bases"),
		},
		ErrorIfPathMissing: true,
		MaxTime:            time.Minute,
	})
	require.NoError(t, err)
	for _, p := range dist.Providers() {
		manifests := render(t, repository, p)
		for _, object := range inOrder(manifests.Objects) {
			require.NoError(t, c.Create(t.Context(), object.DeepCopy()), key(object))
		}
		assertCRDsEstablished(t, c, manifests.Objects)
		for _, arch := range dist.Architectures() {
			t.Run(p.Directory+"/"+arch, func(t *testing.T) {
				img, err := tarball.ImageFromPath(layout.Image(p, manifests.Version, arch), nil)
				require.NoError(t, err)
				commandLine := append(emulator(arch), filepath.Join(unpack(t, img), "manager"))
				if p.Directory != "bootstrap" {
					commandLine = append(commandLine, "--pod-image="+p.ImageRepository()+":"+manifests.Version)
				}
				assert.Contains(t, runUntilReady(t, environment, commandLine), `"version":"`+manifests.Version+`"`)
			})
		}
	}
}

func emulator(arch string) []string {
	if arch == runtime.GOARCH {
		return nil
	}
	return []string{map[string]string{"amd64": "qemu-x86_64-static", "arm64": "qemu-aarch64-static"}[arch]}
}

// runUntilReady starts a manager, stops it once it is ready and has started its controllers, and returns its log.
func runUntilReady(t *testing.T, environment *envtest.Environment, commandLine []string) string {
	t.Helper()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, environment.KubeConfig, 0o600))
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer logFile.Close()

	health := "127.0.0.1:" + freePort(t)
	manager := shell{env: []string{"KUBECONFIG=" + kubeconfig}}.command(t, commandLine[0], commandLine[1:]...)
	manager.Args = append(manager.Args, "--health-addr="+health, "--diagnostics-address=0", "--logging-format=json",
		"--webhook-port="+freePort(t), "--webhook-cert-dir="+environment.WebhookInstallOptions.LocalServingCertDir)
	manager.Stdout, manager.Stderr = logFile, logFile
	require.NoError(t, manager.Start())

	var log []byte
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		log, err = os.ReadFile(logFile.Name())
		require.NoError(c, err)
		require.Contains(c, string(log), "Starting workers")
		response, err := http.Get("http://" + health + "/readyz")
		require.NoError(c, err)
		defer response.Body.Close()
		assert.Equal(c, http.StatusOK, response.StatusCode)
	}, 2*time.Minute, time.Second)
	require.NoError(t, manager.Process.Signal(syscall.SIGTERM))
	require.NoError(t, manager.Wait())
	return string(log)
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	return strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
}
