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

// clusterWide lists the cluster-scoped kinds that an installation creates.
const clusterWide = "crd,clusterrole,clusterrolebinding,mutatingwebhookconfiguration,validatingwebhookconfiguration,namespace"

const providerLabel = "cluster.x-k8s.io/provider="

// Each provider can be installed, upgraded and removed independently with clusterctl, and a Helm installation produces a
// working cluster. The lab itself covers installing all providers together with clusterctl.
func TestInstall(t *testing.T) {
	clusters := strings.TrimSpace(lab.Kubectl(t, "get", "clusters.cluster.x-k8s.io", "--all-namespaces", "--no-headers"))
	require.Empty(t, clusters, "this test uninstalls the providers; delete these clusters or run `make demo-clean` first")
	t.Cleanup(func() { restoreLab(t) })

	removeAll(t) // Make the next clusterctl init a first run, which also installs Cluster API.
	for _, provider := range dist.Providers() {
		t.Run(provider.Product, func(t *testing.T) { installAlone(t, provider) })
	}
	t.Run("upgrade", upgradeSeparately)
	t.Run("helm", installWithHelm)
}

// restoreLab reinstalls all providers with clusterctl for later scenarios.
func restoreLab(t *testing.T) {
	t.Helper()
	require.NoError(t, lab.Up(context.WithoutCancel(t.Context())))
	for _, provider := range dist.Providers() {
		assertRunning(t, provider)
	}
}

// installAlone installs and removes one provider, and checks that no other provider is installed with it.
func installAlone(t *testing.T, provider dist.Provider) {
	t.Helper()
	clusterctlInit(t, serveReleases(t), provider)
	assertRunning(t, provider)
	assertInstalled(t, "cluster-api", "infrastructure-lab", provider.Label)
	for _, other := range dist.Providers() {
		if other.Product != provider.Product {
			assert.Empty(t, objectsOf(t, other.Label, clusterWide), "%s must not install other providers", provider.Product)
		}
	}

	remove(t, provider.Label, flagOf(provider, provider.Name), "--include-crd")
	waitForRemoval(t, provider.Label, clusterWide)
	assertInstalled(t, "cluster-api", "infrastructure-lab")
}

func installWithHelm(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	providers := dist.Providers()
	// One chart adopts the CRDs of a previous clusterctl installation. The others create their CRDs.
	migrated := providers[len(providers)-1]
	clusterctlInit(t, serveReleases(t), migrated)
	remove(t, migrated.Label, flagOf(migrated, migrated.Name))
	waitForRemoval(t, migrated.Label, "namespace")
	require.NotEmpty(t, objectsOf(t, migrated.Label, "crd"), "clusterctl must retain CRDs without --include-crd")

	t.Cleanup(func() { helmUninstall(t, providers) })
	for _, provider := range providers {
		helmInstall(t, provider, provider.Product == migrated.Product)
		assertRunning(t, provider)
	}
	cluster := lab.Create(t, "by-helm")
	cluster.WaitForAvailable(t, 6*time.Minute)
	assertMoveBlocked(t, cluster)
	cluster.Delete(t)
}

// assertMoveBlocked checks that clusterctl move, which would leave a hosted control plane's pods and data behind, is also
// blocked with a Helm installation. The move is canceled before its own timeout and leaves the Cluster paused. The
// management cluster doubles as the target, because it has all providers.
func assertMoveBlocked(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, err := lab.Clusterctl(ctx, "move", "--namespace="+framework.Namespace, "--to-kubeconfig="+lab.Paths.Kubeconfig())
	require.ErrorContains(t, err, "Move blocked by")
	cluster.WaitForMessage(
		t,
		framework.Condition{Kind: "K0smotronControlPlane", Name: cluster.Name, Type: "Paused", Status: "True"},
		"set its spec.paused to false",
		time.Minute,
	)
	lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch", `{"spec":{"paused":false}}`)
	cluster.WaitForAvailable(t, 2*time.Minute)
}

// helmInstall installs the chart of a provider.
func helmInstall(t *testing.T, provider dist.Provider, adoptCRDs bool) {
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
	if adoptCRDs {
		arguments = append(arguments, "--take-ownership")
	}
	helm(t, arguments...)
}

// helmUninstall uninstalls the charts, checks that Helm retains the CRDs, then deletes the CRDs and namespaces.
func helmUninstall(t *testing.T, providers []dist.Provider) {
	t.Helper()
	var namespaces []string
	for _, provider := range providers {
		helm(t, "uninstall", provider.Product, "--namespace", provider.Product, "--ignore-not-found", "--wait",
			"--timeout=2m")
		assert.NotEmpty(t, objectsOf(t, provider.Label, "crd"), "Helm must retain the CRDs")
		lab.Kubectl(t, "delete", "crd", "--selector", providerLabel+provider.Label, "--timeout=1m")
		namespaces = append(namespaces, provider.Product)
	}
	lab.Kubectl(t, append([]string{"delete", "namespace", "--ignore-not-found", "--timeout=2m"}, namespaces...)...)
	for _, provider := range providers {
		assert.Empty(t, objectsOf(t, provider.Label, clusterWide), "%s after helm uninstall", provider.Product)
	}
}

// helm runs the pinned Helm version with an isolated home directory.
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

// removeAll uninstalls all providers. The core provider is last, because clusterctl cannot delete providers without it.
func removeAll(t *testing.T) {
	t.Helper()
	for _, provider := range dist.Providers() {
		remove(t, provider.Label, flagOf(provider, provider.Name), "--include-crd")
	}
	remove(t, "infrastructure-lab", "--infrastructure=lab", "--include-crd")
	remove(t, "infrastructure-docker", "--infrastructure=docker", "--include-crd")
	remove(t, "cluster-api", "--core=cluster-api", "--include-crd")
	for _, provider := range dist.Providers() {
		waitForRemoval(t, provider.Label, clusterWide)
	}
	// clusterctl does not delete these providers' ClusterRoles, whose names lack the namespace prefix.
	waitForRemoval(t, "infrastructure-lab", "crd,namespace")
	waitForRemoval(t, "infrastructure-docker", "crd,namespace")
	waitForRemoval(t, "cluster-api", "crd,namespace")
	assertInstalled(t)
}

// remove deletes a provider and its namespace with clusterctl, if it is installed. It retries because clusterctl lists
// every discovered kind and fails if a CRD is deleted in the meantime.
func remove(t *testing.T, label, flag string, arguments ...string) {
	t.Helper()
	arguments = append([]string{"delete", flag, "--include-namespace"}, arguments...)
	framework.Eventually(t, 3*time.Minute, func() error {
		if !slices.Contains(inventory(t), label) {
			return nil
		}
		_, err := lab.Clusterctl(context.WithoutCancel(t.Context()), arguments...)
		return err
	})
}

// clusterctlInit installs one provider from its release repository. It passes "-" for the others, because a first run
// would otherwise install the kubeadm providers.
func clusterctlInit(t *testing.T, releases releaseServer, provider dist.Provider) {
	t.Helper()
	arguments := []string{"init", "--wait-providers", "--wait-provider-timeout=180"}
	if len(inventory(t)) == 0 {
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

// assertRunning checks that the provider's manager is the leader and that its CRDs are served.
func assertRunning(t *testing.T, provider dist.Provider) {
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

// assertInstalled checks that clusterctl's inventory contains exactly the providers with the given labels.
func assertInstalled(t *testing.T, labels ...string) {
	t.Helper()
	slices.Sort(labels)
	assert.Equal(t, strings.Join(labels, " "), strings.Join(inventory(t), " "), "providers in clusterctl's inventory")
}

// inventory returns the sorted labels of the providers in clusterctl's inventory.
func inventory(t *testing.T) []string {
	t.Helper()
	labels := strings.Fields(lab.Kubectl(t, "get", "providers.clusterctl.cluster.x-k8s.io", "--all-namespaces", "-o",
		"jsonpath={.items[*].metadata.name}"))
	slices.Sort(labels)
	return labels
}

// waitForRemoval waits until a provider has no objects of the given kinds.
func waitForRemoval(t *testing.T, label, kinds string) {
	t.Helper()
	framework.Eventually(t, 2*time.Minute, func() error {
		if left := objectsOf(t, label, kinds); len(left) > 0 {
			return fmt.Errorf("not deleted yet: %s", strings.Join(left, " "))
		}
		return nil
	})
}

// objectsOf lists a provider's cluster-scoped objects of the given kinds.
func objectsOf(t *testing.T, label, kinds string) []string {
	t.Helper()
	return strings.Fields(lab.Kubectl(t, "get", kinds, "--selector", providerLabel+label, "-o", "name"))
}

// flagOf returns the clusterctl flag for the provider's type.
func flagOf(provider dist.Provider, value string) string {
	if provider.Type == "BootstrapProvider" {
		return "--bootstrap=" + value
	}
	return "--control-plane=" + value
}
