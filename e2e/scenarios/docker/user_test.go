// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package docker

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/cluster-api/cmd/clusterctl/client/config"

	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/docker"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
)

// user is an account without root that has Go, Docker and a copy of the repository. Its home directory contains a space.
type user struct {
	clone string
	env   []string
}

// setUpHome copies the source tree ($1) to the clone, and Go's module cache to the home directory. The modules are
// read-only, so hard links are sufficient.
const setUpHome = `rm -rf "$2/k0smotron"; mkdir -p "$2/k0smotron" "$2/go/pkg/mod"
	git -C "$1" ls-files -z --cached --others --exclude-standard |
		tar -C "$1" --null --ignore-failed-read -T - -cf - | tar -C "$2/k0smotron" -xf -
	cp -aln "$(go env GOMODCACHE)/." "$2/go/pkg/mod" 2>/dev/null || cp -au "$(go env GOMODCACHE)/." "$2/go/pkg/mod"
	find "$2" -type d -exec chown nobody {} +`

func newUser(t *testing.T) user {
	home, socket := filepath.Join(lab.Paths.State, "new user"), docker.Socket(lab.Paths)
	u := user{clone: filepath.Join(home, "k0smotron")}
	require.NoError(t, command.Run(t.Context(), "sh", "-ec", setUpHome, "sh", lab.Paths.Repo, home))
	require.NoError(t, command.Run(t.Context(), "chown", "nobody", socket, filepath.Dir(socket)))
	t.Cleanup(func() { require.NoError(t, os.Chown(filepath.Dir(socket), 0, 0)) })
	for _, provider := range []string{"controlplane-incluster", "controlplane-machines"} {
		file := filepath.Join(u.clone, provider, "templates", "cluster-template-docker.yaml")
		template, err := framework.OfflineTemplate(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, []byte(template), 0o644))
	}
	server, ca := publishReleases(t), filepath.Join(home, "proxy-ca.pem")
	require.NoError(t, os.WriteFile(ca, server.CA, 0o644))
	goRoot, err := command.Output(t.Context(), "go", "env", "GOROOT")
	require.NoError(t, err)
	u.env = []string{
		"HOME=" + home, "PATH=" + strings.TrimSpace(goRoot) + "/bin:/usr/bin:/bin", "DEMO=kind",
		"DOCKER_HOST=unix://" + socket, "DOCKER_SOCKET=" + socket,
		"HTTPS_PROXY=" + server.ListenProxy(t, layout.HostIP), "SSL_CERT_FILE=" + ca,
	}
	return u
}

// publishReleases serves the lab's builds of everything that the demo downloads.
func publishReleases(t *testing.T) githubtest.Server {
	read := func(path ...string) []byte {
		content, err := os.ReadFile(filepath.Join(path...))
		require.NoError(t, err)
		return content
	}
	const capi = layout.ClusterAPIVersion
	server, p, platform := githubtest.Start(t), lab.Paths, "-linux-"+layout.Arch()
	server.AddKubernetesBinary(layout.KubernetesVersion, "kubectl", read(p.Kubernetes("kubectl")))
	kind := read(p.Bin("kind", layout.KindVersion, "kind"))
	server.AddRelease("kubernetes-sigs/kind", layout.KindVersion, map[string][]byte{
		"kind" + platform:                kind,
		"kind" + platform + ".sha256sum": fmt.Appendf(nil, "%x  kind%s\n", sha256.Sum256(kind), platform),
	})
	module, err := lifecycle.ModuleDir(t.Context(), p, "capd", "sigs.k8s.io/cluster-api/test")
	require.NoError(t, err)
	capd := strings.NewReplacer("capd-manager:main", "capd-manager:"+capi, "PullPolicy: Always", "PullPolicy: IfNotPresent").
		Replace(lab.Kubectl(t, "kustomize", filepath.Join(module, "infrastructure", "docker", "config", "default")))
	server.AddRelease("kubernetes-sigs/cluster-api", capi, map[string][]byte{
		"clusterctl" + platform:                      read(p.Bin("capi", capi, "clusterctl")),
		"metadata.yaml":                              read(p.Repository(), "cluster-api", capi, "metadata.yaml"),
		"core-components.yaml":                       read(p.Repository(), "cluster-api", capi, "core-components.yaml"),
		"infrastructure-components-development.yaml": []byte(capd),
	})
	certManager, err := lab.CertManagerManifest(t.Context())
	require.NoError(t, err)
	server.AddRelease("cert-manager/cert-manager", config.CertManagerDefaultVersion,
		map[string][]byte{"cert-manager.yaml": []byte(certManager)})
	return server
}

// command returns a shell of the user in the engine's network namespace, where kind publishes its API server.
func (u user) command(script string) *exec.Cmd {
	args := command.InNetns(layout.DockerNetns, slices.Concat(
		[]string{"setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "env", "-i"},
		u.env, []string{"bash", "-euo", "pipefail", "-c", script})...)
	shell := exec.Command(args[0], args[1:]...)
	shell.Dir, shell.SysProcAttr = u.clone, &syscall.SysProcAttr{Setpgid: true}
	return shell
}

func (u user) run(t *testing.T, script string) string {
	t.Helper()
	var output strings.Builder
	shell := u.command(script)
	shell.Stdout = io.MultiWriter(&output, t.Output())
	shell.Stderr = shell.Stdout
	require.NoError(t, shell.Run(), script)
	return output.String()
}
