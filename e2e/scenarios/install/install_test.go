// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package install

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// clusterWide are the kinds of objects without a namespace that an installation makes.
const clusterWide = "crd,clusterrole,clusterrolebinding,mutatingwebhookconfiguration,validatingwebhookconfiguration,namespace"

const providerLabel = "cluster.x-k8s.io/provider="

// Each provider can be installed and removed without the others, by clusterctl; and all by Helm, which gives clusters
// that work just as well. That all are installed side by side by clusterctl is what the lab begins with, and ends with.
func TestInstall(t *testing.T) {
	clusters := strings.TrimSpace(lab.Kubectl(t, "get", "clusters.cluster.x-k8s.io", "--all-namespaces", "--no-headers"))
	require.Empty(t, clusters, "providers are removed here, so delete these clusters, which no scenario made, "+
		"or begin with `make demo-clean`")
	t.Cleanup(func() { putBack(t) })

	removeAll(t) // So that the first is a first run, with Cluster API itself.
	for _, provider := range dist.Providers() {
		t.Run(provider.Product, func(t *testing.T) { installAlone(t, provider) })
	}
	t.Run("upgrade", upgradeSeparately)
	t.Run("helm", installByHelm)
}

// putBack gives later scenarios the lab that they know: all providers, installed by clusterctl.
func putBack(t *testing.T) {
	t.Helper()
	require.NoError(t, lab.Up(context.WithoutCancel(t.Context())))
	for _, provider := range dist.Providers() {
		assertRuns(t, provider)
	}
}

// installAlone also names the type that is not wanted, as users on a first run must: else clusterctl adds kubeadm's.
func installAlone(t *testing.T, provider dist.Provider) {
	t.Helper()
	clusterctlInit(t, serveReleases(t), provider)
	assertRuns(t, provider)
	assertInstalled(t, "cluster-api", "infrastructure-lab", provider.Label)
	for _, other := range dist.Providers() {
		if other.Product != provider.Product {
			assert.Empty(t, objectsOf(t, other.Label, clusterWide), "%s comes alone", provider.Product)
		}
	}

	remove(t, provider.Label, flagOf(provider, provider.Name), "--include-crd")
	assertGone(t, provider.Label, clusterWide)
	assertInstalled(t, "cluster-api", "infrastructure-lab")
}

func installByHelm(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	providers := dist.Providers()
	// One of them finds the CRDs that clusterctl has left, and takes them over; the others have none.
	moved := providers[len(providers)-1]
	clusterctlInit(t, serveReleases(t), moved)
	remove(t, moved.Label, flagOf(moved, moved.Name))
	assertGone(t, moved.Label, "namespace")
	require.NotEmpty(t, objectsOf(t, moved.Label, "crd"), "clusterctl keeps CRDs unless it is told not to")

	t.Cleanup(func() { helmUninstall(t, providers) })
	for _, provider := range providers {
		helmInstall(t, provider, provider.Product == moved.Product)
		assertRuns(t, provider)
	}
	cluster := lab.Create(t, "by-helm")
	cluster.WaitForAvailable(t, 6*time.Minute)
	isNotMoved(t, cluster)
	cluster.Delete(t)
}

// isNotMoved: clusterctl, which would leave the pods and the data of a hosted control plane behind, is held back, also where it
// has not installed the providers. It gives up after minutes, and here sooner, and leaves the Cluster paused. This management
// cluster stands for the other one: it has all providers.
func isNotMoved(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	ctx, giveUp := context.WithTimeout(t.Context(), 20*time.Second)
	defer giveUp()
	_, err := lab.Clusterctl(ctx, "move", "--namespace="+framework.Namespace, "--to-kubeconfig="+lab.Paths.Kubeconfig())
	require.ErrorContains(t, err, "Move blocked by")
	cluster.WaitForMessage(t, framework.Condition{Kind: "K0smotronControlPlane", Name: cluster.Name, Type: "Paused", Status: "True"},
		"set spec.paused of the Cluster back to false", time.Minute)
	lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch", `{"spec":{"paused":false}}`)
	cluster.WaitForAvailable(t, 2*time.Minute)
}

// helmInstall installs the chart of a provider.
func helmInstall(t *testing.T, provider dist.Provider, takesOver bool) {
	t.Helper()
	manifests, err := dist.Render(lab.Paths.Repo, provider)
	require.NoError(t, err)
	chart, err := dist.NewChart(provider, manifests)
	require.NoError(t, err)
	archive := filepath.Join(t.TempDir(), "chart.tgz")
	require.NoError(t, chart.WriteArchive(archive))
	arguments := []string{
		"install", provider.Product, archive, "--namespace", provider.Product, "--create-namespace", "--wait", "--timeout=3m",
	}
	if takesOver {
		arguments = append(arguments, "--take-ownership")
	}
	helm(t, arguments...)
}

// helmUninstall removes providers, and then the CRDs, which Helm must have left, and their namespaces.
func helmUninstall(t *testing.T, providers []dist.Provider) {
	t.Helper()
	var namespaces []string
	for _, provider := range providers {
		helm(t, "uninstall", provider.Product, "--namespace", provider.Product, "--ignore-not-found", "--wait",
			"--timeout=2m")
		assert.NotEmpty(t, objectsOf(t, provider.Label, "crd"), "without its CRDs every cluster would be gone")
		lab.Kubectl(t, "delete", "crd", "--selector", providerLabel+provider.Label, "--timeout=1m")
		namespaces = append(namespaces, provider.Product)
	}
	lab.Kubectl(t, append([]string{"delete", "namespace", "--ignore-not-found", "--timeout=2m"}, namespaces...)...)
	for _, provider := range providers {
		assert.Empty(t, objectsOf(t, provider.Label, clusterWide), "%s after helm uninstall", provider.Product)
	}
}

// helm runs the pinned helm, with files of its own.
func helm(t *testing.T, arguments ...string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	tools, err := command.Output(ctx, filepath.Join(lab.Paths.Repo, ".github", "tools", "build"), "tools", "helm")
	require.NoError(t, err)
	home := filepath.Join(lab.Paths.State, "helm")
	arguments = append([]string{
		"HELM_CACHE_HOME=" + home, "HELM_CONFIG_HOME=" + home, "HELM_DATA_HOME=" + home,
		filepath.Join(strings.TrimSpace(tools), "helm"), "--kubeconfig=" + lab.Paths.Kubeconfig(),
	}, arguments...)
	require.NoError(t, command.Run(ctx, "env", arguments...))
}

// removeAll leaves a management cluster on which clusterctl has a first run. Cluster API goes last: without it clusterctl
// deletes nothing any more.
func removeAll(t *testing.T) {
	t.Helper()
	for _, provider := range dist.Providers() {
		remove(t, provider.Label, flagOf(provider, provider.Name), "--include-crd")
	}
	remove(t, "infrastructure-lab", "--infrastructure=lab", "--include-crd")
	remove(t, "infrastructure-docker", "--infrastructure=docker", "--include-crd")
	remove(t, "cluster-api", "--core=cluster-api", "--include-crd")
	for _, provider := range dist.Providers() {
		assertGone(t, provider.Label, clusterWide)
	}
	// clusterctl leaves the roles of others, whose names do not begin with their namespace.
	assertGone(t, "infrastructure-lab", "crd,namespace")
	assertGone(t, "infrastructure-docker", "crd,namespace")
	assertGone(t, "cluster-api", "crd,namespace")
	assertInstalled(t)
}

// remove has clusterctl delete a provider, if it is installed, with its namespace, which takes a while to go. clusterctl lists every kind that the API
// server has told of, and fails where one vanishes meanwhile; so it gets one provider at a time and is asked again.
func remove(t *testing.T, label, flag string, arguments ...string) {
	t.Helper()
	arguments = append([]string{"delete", flag, "--include-namespace"}, arguments...)
	framework.Eventually(t, 3*time.Minute, func() error {
		if !slices.Contains(recorded(t), label) {
			return nil
		}
		_, err := lab.Clusterctl(context.WithoutCancel(t.Context()), arguments...)
		return err
	})
}

// clusterctlInit installs one of our providers from its release repository.
func clusterctlInit(t *testing.T, releases releaseServer, provider dist.Provider) {
	t.Helper()
	arguments := []string{"init", "--wait-providers", "--wait-provider-timeout=180"}
	if len(recorded(t)) == 0 {
		arguments = append(arguments, "--core=cluster-api", "--infrastructure=lab")
	}
	for _, each := range dist.Providers() {
		name := "-"
		if each.Product == provider.Product {
			name = provider.Name
		}
		arguments = append(arguments, flagOf(each, name))
	}
	releases.clusterctl(t, arguments...)
}

// assertRuns says that the provider's manager leads and its kinds are served.
func assertRuns(t *testing.T, provider dist.Provider) {
	t.Helper()
	lab.WaitForLeader(t, provider.Product)
	crds := lab.Kubectl(
		t,
		"get",
		"crd",
		"--selector",
		providerLabel+provider.Label,
		"-o",
		"jsonpath={.items[*].metadata.name}",
	)
	require.NotEmpty(t, crds, "CRDs of %s", provider.Label)
	for kind := range strings.FieldsSeq(crds) {
		lab.Kubectl(t, "get", kind, "--all-namespaces")
	}
}

// assertInstalled says which providers clusterctl has recorded, by their labels.
func assertInstalled(t *testing.T, labels ...string) {
	t.Helper()
	slices.Sort(labels)
	assert.Equal(t, strings.Join(labels, " "), strings.Join(recorded(t), " "), "providers in clusterctl's inventory")
}

// recorded is clusterctl's inventory: the labels of all providers, sorted.
func recorded(t *testing.T) []string {
	t.Helper()
	labels := strings.Fields(lab.Kubectl(t, "get", "providers.clusterctl.cluster.x-k8s.io", "--all-namespaces", "-o",
		"jsonpath={.items[*].metadata.name}"))
	slices.Sort(labels)
	return labels
}

// assertGone waits until nothing of some kinds is left of a provider.
func assertGone(t *testing.T, label, kinds string) {
	t.Helper()
	framework.Eventually(t, 2*time.Minute, func() error {
		if left := objectsOf(t, label, kinds); len(left) > 0 {
			return fmt.Errorf("still there: %s", strings.Join(left, " "))
		}
		return nil
	})
}

// objectsOf lists what of a provider is in the cluster, outside of its namespace.
func objectsOf(t *testing.T, label, kinds string) []string {
	t.Helper()
	return strings.Fields(lab.Kubectl(t, "get", kinds, "--selector", providerLabel+label, "-o", "name"))
}

// flagOf is the flag of clusterctl for the type of a provider.
func flagOf(provider dist.Provider, value string) string {
	if provider.Type == "BootstrapProvider" {
		return "--bootstrap=" + value
	}
	return "--control-plane=" + value
}
