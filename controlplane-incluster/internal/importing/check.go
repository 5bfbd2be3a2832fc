// SPDX-License-Identifier: Apache-2.0

// Package importing checks whether a control plane can serve the cluster in a `k0s backup` archive. Package pod/archive
// reads the archive.
package importing

import (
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
			field := "spec.clusterNetwork of the Cluster"
			if slices.Contains([]string{"provider", "calico.mode", "kubeProxy.disabled"}, key) {
				field = "spec.k0sConfig"
			}
			problems = append(problems,
				fmt.Sprintf("network.%s is %q, but the source used %.100q (correct %s)", key, network[key], was, field))
		}
	}
	return problems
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
	return []string{
		fmt.Sprintf("k0s would uninstall the Helm charts %.100q (copy extensions.helm to spec.k0sConfig, or add "+
			"--disable-components=helm to spec.controlPlaneFlags)", missing),
	}
}
