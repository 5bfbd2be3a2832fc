// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package install

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/dist/release"
	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// upgradeSeparately installs the providers one by one, and then releases and upgrades them one by one.
func upgradeSeparately(t *testing.T) {
	releases := serveReleases(t)
	t.Cleanup(func() {
		for _, provider := range dist.Providers() {
			remove(t, provider.Label, flagOf(provider, provider.Name), "--include-crd")
		}
		for _, provider := range dist.Providers() {
			waitForRemoval(t, provider.Label, clusterWide)
		}
	})
	pods := map[string]string{}
	for _, provider := range dist.Providers() {
		clusterctlInit(t, releases, provider)
		pods[provider.Product] = lab.WaitForLeader(t, provider.Product)
	}
	for _, provider := range dist.Providers() {
		crdUIDs := []string{
			"get",
			"crd",
			"--selector",
			providerLabel + provider.Label,
			"-o=jsonpath={.items[*].metadata.uid}",
		}
		before := lab.Kubectl(t, crdUIDs...)
		next := releases.publishNextMinor(t, provider)
		require.Equal(t, map[string]string{provider.Label: next}, releases.plannedUpgrades(t))

		releases.clusterctl(t, "upgrade", "apply", "--wait-providers", flagOf(provider, provider.Name+":"+next))

		pods[provider.Product] = lab.WaitForLeader(t, provider.Product)
		assert.Contains(t, lab.Kubectl(t, "logs", "--namespace", provider.Product, pods[provider.Product]),
			`"version":"`+next+`"`)
		assert.Equal(t, before, lab.Kubectl(t, crdUIDs...), "recreating a CRD deletes its objects")
		for manager, pod := range pods {
			assert.Equal(t, pod, lab.WaitForLeader(t, manager), "upgrading %s restarted %s", provider.Product, manager)
		}
	}
	assert.Empty(t, releases.plannedUpgrades(t))
}

// releaseServer is a local GitHub with our release repositories, and a clusterctl configuration that uses them.
type releaseServer struct {
	githubtest.Server

	config string
}

// serveReleases publishes the current version of every provider.
func serveReleases(t *testing.T) releaseServer {
	s := releaseServer{Server: githubtest.Start(t), config: filepath.Join(t.TempDir(), "clusterctl.yaml")}
	for _, provider := range dist.Providers() {
		s.publish(t, lab.Paths.Repo, provider)
	}

	// Our providers come from the documented configuration, and everything else from the lab's.
	config := readYAML(t, lab.Paths.ClusterctlConfig())
	others := slices.DeleteFunc(config["providers"].([]any), func(entry any) bool {
		return strings.HasPrefix(entry.(map[string]any)["name"].(string), "k0smotron")
	})
	documented := readYAML(t, filepath.Join(lab.Paths.Repo, "docs", "clusterctl.yaml"))
	config["providers"] = slices.Concat(others, documented["providers"].([]any))
	writeYAML(t, s.config, config)
	return s
}

// publish publishes the files that clusterctl reads from the source tree at root.
func (s releaseServer) publish(t *testing.T, root string, provider dist.Provider) {
	manifests, err := dist.Render(root, provider)
	require.NoError(t, err)
	out := dist.Layout{Out: t.TempDir()}
	require.NoError(t, dist.WriteRepository(root, out, provider, manifests))
	assets, err := filepath.Glob(filepath.Join(out.Repository(provider, manifests.Version), "*"))
	require.NoError(t, err)
	r := release.Release{Provider: provider, Version: manifests.Version}
	draft, err := r.CreateDraft(t.Context(), s.Client().WithAuthToken(githubtest.Token))
	require.NoError(t, err)
	require.NoError(t, draft.Publish(t.Context(), assets))
}

// publishNextMinor changes the version as docs/release.md describes, publishes the result, loads the new image into
// the management cluster, and returns the new version.
func (s releaseServer) publishNextMinor(t *testing.T, provider dist.Provider) string {
	current, err := dist.Render(lab.Paths.Repo, provider)
	require.NoError(t, err)
	series := version.MustParseSemantic(current.Version).AddMinor(1)
	next := fmt.Sprintf("v%d.%d.0", series.Major(), series.Minor())

	root := t.TempDir()
	source, copied := filepath.Join(lab.Paths.Repo, provider.Directory), filepath.Join(root, provider.Directory)
	require.NoError(t, os.CopyFS(filepath.Join(copied, "config"), os.DirFS(filepath.Join(source, "config"))))
	manager := filepath.Join(copied, "config", "manager", "manager.yaml")
	content, err := os.ReadFile(manager)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(manager, bytes.ReplaceAll(content, []byte(current.Version), []byte(next)), 0o600))
	metadata := readYAML(t, filepath.Join(source, "metadata.yaml"))
	metadata["releaseSeries"] = append(metadata["releaseSeries"].([]any),
		map[string]any{"major": series.Major(), "minor": series.Minor(), "contract": "v1beta2"})
	writeYAML(t, filepath.Join(copied, "metadata.yaml"), metadata)
	s.publish(t, root, provider)

	img, err := dist.BuildImage(t.Context(), lab.Paths.Repo, provider, next, runtime.GOARCH)
	require.NoError(t, err)
	img.Compression = image.Uncompressed
	require.NoError(t, images.Ensure(t.Context(), lab.Paths, img))
	return next
}

// plannedUpgrades returns the versions that `clusterctl upgrade plan` offers, by provider label.
func (s releaseServer) plannedUpgrades(t *testing.T) map[string]string {
	plan := s.clusterctl(t, "upgrade", "plan")
	t.Log(plan)
	upgrades := map[string]string{}
	for line := range strings.Lines(plan) {
		if columns := strings.Fields(line); len(columns) == 5 && strings.HasSuffix(columns[2], "Provider") {
			upgrades[columns[0]] = columns[4]
		}
	}
	return upgrades
}

func (s releaseServer) clusterctl(t *testing.T, arguments ...string) string {
	// clusterctl checks cert-manager in a temporary namespace, and hangs if that of its last run is still terminating.
	lab.Kubectl(t, "wait", "--for=delete", "namespace/cert-manager-test", "--timeout=2m")
	output, err := command.Output(t.Context(), "env", slices.Concat([]string{"-i"}, s.Env, []string{
		"NO_PROXY=" + layout.MgmtIP, "HOME=" + t.TempDir(), "KUBECONFIG=" + lab.Paths.Kubeconfig(),
		"CLUSTERCTL_DISABLE_VERSIONCHECK=true",
		lab.Paths.Bin("capi", layout.ClusterAPIVersion, "clusterctl"), "--config=" + s.config,
	}, arguments)...)
	require.NoError(t, err)
	return output
}

func readYAML(t *testing.T, path string) map[string]any {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	var document map[string]any
	require.NoError(t, yaml.Unmarshal(content, &document))
	return document
}

func writeYAML(t *testing.T, path string, document map[string]any) {
	content, err := yaml.Marshal(document)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, content, 0o600))
}
