// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// The steps of docs/upgrades/rollback.md revert a failed upgrade of a Cluster with a ClusterClass.
func TestClusterClassRollback(t *testing.T) {
	const unsafeVersion = "unsafe.topology.cluster.x-k8s.io/disable-update-version-check"
	from, to := releases(t, 2*time.Minute)
	cluster := lab.CreateFromClass(t, "class-rollback",
		framework.Patch("K0smotronControlPlaneTemplate", `{spec: {template: {spec: {image: ghcr.io/k0sproject/k0s}}}}`),
		buildVariable(buildPatch("controlplane", "K0smotronControlPlaneTemplate", "controlPlane: true", "k0sBuild")),
		framework.Patch("Cluster", `{spec: {topology: {workers: null}}}`), framework.Patch("Cluster", topology(from)))
	lab.Kubectl(t, "wait", "cluster", cluster.Name, "--for=condition=Available", "--timeout=15m")
	name := lab.Kubectl(t, "get", "cluster", cluster.Name, "--output=jsonpath={.spec.controlPlaneRef.name}")
	rollingOut := framework.Condition{Kind: "K0smotronControlPlane", Name: name, Type: "RollingOut"}
	missing := framework.Release{Version: to.Kubernetes() + ".99"}
	lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch", topology(missing))
	cluster.WaitForMessage(t, rollingOut.With("True"), "ImagePull", rolloutTimeout)

	lab.Kubectl(t, "annotate", "cluster", cluster.Name, unsafeVersion+"=")
	lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch", topology(from))
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", name, "--type=merge", "--patch",
		fmt.Sprintf(`{"spec":{"version":%q,"k0sBuild":%s}}`, from.Kubernetes(), path.Ext(from.Version)[1:]))
	lab.Kubectl(t, "annotate", "cluster", cluster.Name, unsafeVersion+"-")
	cluster.WaitForCondition(t, rollingOut.With("False"), rolloutTimeout)
	lab.Kubectl(t, "wait", "cluster", cluster.Name, "--for=condition=TopologyReconciled", "--timeout=5m")
	cluster.WaitForRelease(t, from, 0, rolloutTimeout)

	// The topology controls the version again.
	lab.Kubectl(t, "patch", "cluster", cluster.Name, "--type=merge", "--patch", topology(to))
	cluster.WaitForRelease(t, to, 0, rolloutTimeout)
}
