// SPDX-License-Identifier: Apache-2.0

// Package importing checks whether a control plane can serve the cluster in a `k0s backup` archive. Package pod/archive
// reads the archive.
package importing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Check returns an error that lists every incompatibility between an imported cluster and the control plane.
func Check(source snapshots.Import, k0s desired.K0s, config k0sconfig.Config, contents desired.Contents) error {
	problems := slices.Concat(
		versionProblems(source, k0s.Release.Version),
		networkProblems(source, config),
		issuerProblems(source, config),
		encryptionProblems(source.Samples, k0s, config, contents),
	)
	if !slices.Contains(desired.DisabledComponents(k0s.Settings), "helm") {
		problems = append(problems, chartProblems(source, config)...)
	}
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("k0s cannot start on the imported data: %.4000s", strings.Join(problems, "; "))
}

func versionProblems(source snapshots.Import, version k0sversion.Version) []string {
	if source.Minor == version.Minor() {
		return nil
	}
	return []string{
		fmt.Sprintf("spec.version is %s, but the source ran v1.%d (use that minor version; if it is rejected, "+
			"upgrade the source and import a new archive into a new Cluster)", version, source.Minor),
	}
}

func networkProblems(source snapshots.Import, config k0sconfig.Config) []string {
	var problems []string
	network := desired.NetworkSettings(config.NodeLocal, config.ClusterWide)
	for _, key := range slices.Sorted(maps.Keys(network)) {
		if was, known := source.Network[key]; known && was != network[key] {
			problems = append(problems,
				fmt.Sprintf("network.%s is %q, but the source used %.100q (%s)", key, network[key], was, networkFix(key)))
		}
	}
	return problems
}

func networkFix(key string) string {
	switch key {
	case "nodeLocalLoadBalancing.enabled":
		return "delete this Cluster, disable the setting in the source, restart its workers, and import a new archive"
	case "provider", "calico.mode", "kubeProxy.disabled":
		return "correct spec.k0sConfig"
	}
	return "correct spec.clusterNetwork of the Cluster"
}

// issuerProblems reports an issuer that would invalidate the existing ServiceAccount tokens.
func issuerProblems(source snapshots.Import, config k0sconfig.Config) []string {
	const flag, k0sDefault = "service-account-issuer", "https://kubernetes.default.svc"
	issuer, was := cmp.Or(k0sconfig.Flags(config.NodeLocal, "api")[flag], k0sDefault), cmp.Or(source.Issuer, k0sDefault)
	if issuer == was {
		return nil
	}
	return []string{
		fmt.Sprintf("api.extraArgs.%s is %q, but the source used %.200q (correct spec.k0sConfig)", flag, issuer, was),
	}
}

func chartProblems(source snapshots.Import, config k0sconfig.Config) []string {
	charts, _, _ := unstructured.NestedSlice(config.ClusterWide, "spec", "extensions", "helm", "charts")
	missing := slices.DeleteFunc(slices.Clone(source.Charts), func(name string) bool {
		return slices.ContainsFunc(charts, func(chart any) bool {
			fields, _ := chart.(map[string]any)
			return fields["name"] == name
		})
	})
	if len(missing) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("k0s would uninstall the Helm charts %.100q (on v1.36 or later, copy "+
		"extensions.helm to spec.k0sConfig; or add --disable-components=helm to spec.controlPlaneFlags and keep it there)",
		missing)}
}
