// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// One edit of the topology upgrades a hosted control plane and then its worker.
func TestHostedClusterClassMinorUpgrade(t *testing.T) {
	from, to := releases(t, 4*time.Minute)
	cluster := lab.CreateFromClass(t, "class-hosted",
		framework.Patch("K0smotronControlPlaneTemplate", `{spec: {template: {spec: {image: ghcr.io/k0sproject/k0s}}}}`),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {version: null, downloadOptions: null}}}}`),
		buildVariable(
			buildPatch("controlplane", "K0smotronControlPlaneTemplate", "controlPlane: true", "k0sBuild")+","+
				buildPatch("bootstrap", "K0sWorkerConfigTemplate", "machineDeploymentClass: {names: [worker]}", "k0sBuild")),
		framework.Patch("Cluster", topology(from)))
	cluster.WaitForAvailable(t, rolloutTimeout)
	upgradeTopology(t, cluster, from, to)
	assert.Equal(t, to.Kubernetes(), statusVersion(t, "k0smotroncontrolplane", cluster))
}

// One edit of the topology replaces the only controller with one of the next minor version.
func TestMachinesClusterClassMinorUpgrade(t *testing.T) {
	from, to := releases(t, 4*time.Minute)
	cluster := lab.CreateOnMachinesFromClass(t, "class-machines",
		buildVariable(buildPatch("controlplane", "K0sControlPlaneTemplate", "controlPlane: true", "k0sConfigSpec/k0sBuild")),
		framework.Patch("Cluster", topology(from)))
	lab.Kubectl(t, "wait", "k0scontrolplane", cluster.Name, "--for=create", "--timeout=3m")
	cluster.WaitForStable(t, 1, rolloutTimeout)
	upgradeTopology(t, cluster, from, to)
	assert.Equal(t, to.Kubernetes(), statusVersion(t, "k0scontrolplane", cluster))
}

func upgradeTopology(t *testing.T, cluster framework.Cluster, from, to framework.Release) {
	t.Helper()
	cluster.WaitForRelease(t, from, 1, rolloutTimeout)
	writer := cluster.StartWriter(t)
	lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch", topology(to))
	t.Logf("upgraded in %.0f s", cluster.WaitForRelease(t, to, 1, rolloutTimeout).Seconds())
	writer.Stop(t)
}

func topology(release framework.Release) string {
	return fmt.Sprintf(`{"spec":{"topology":{"version":%q,"variables":[{"name":"k0sBuild","value":%s}]}}}`,
		release.Kubernetes(), path.Ext(release.Version)[1:])
}

// buildVariable adds the variable k0sBuild and the given patch definitions to the ClusterClass.
func buildVariable(definitions string) framework.Change {
	return framework.Patch("ClusterClass", `{spec: {
		variables: [{name: k0sBuild, required: true, schema: {openAPIV3Schema: {type: integer}}}],
		patches: [{name: k0sBuild, definitions: [`+definitions+`]}]}}`)
}

func buildPatch(group, kind, resources, field string) string {
	return fmt.Sprintf(`{selector: {apiVersion: %s.cluster.x-k8s.io/v1beta2, kind: %s, matchResources: {%s}},
		jsonPatches: [{op: add, path: /spec/template/spec/%s, valueFrom: {variable: k0sBuild}}]}`,
		group, kind, resources, field)
}
