// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// A hosted control plane and its worker move to the next minor version, after a failed attempt has been reverted.
func TestHostedMinorUpgrade(t *testing.T) {
	from, to := releases(t, 5*time.Minute)
	cluster := lab.Create(t, "minor-hosted", framework.WithRelease(from))
	cluster.WaitForAvailable(t, rolloutTimeout)
	cluster.WaitForRelease(t, from, 1, rolloutTimeout)
	writer := cluster.StartWriter(t)

	cluster.Step(t, "RevertMissingImage", func(t *testing.T, cluster framework.Cluster) {
		rollingOut := framework.Condition{Kind: "K0smotronControlPlane", Name: cluster.Name, Type: "RollingOut"}
		cluster.SetHostedRelease(t, framework.Release{Version: to.Kubernetes() + ".99"})
		cluster.WaitForMessage(t, rollingOut.With("True"), "ImagePull", rolloutTimeout)
		assert.Equal(t, from.Kubernetes(), statusVersion(t, "k0smotroncontrolplane", cluster))
		cluster.SetHostedRelease(t, from)
		cluster.WaitForCondition(t, rollingOut.With("False"), rolloutTimeout)
		cluster.WaitForRelease(t, from, 1, rolloutTimeout)
	})
	cluster.Step(t, "ControlPlane", func(t *testing.T, cluster framework.Cluster) {
		stopReading := cluster.StartLogReader(t)
		cluster.SetHostedRelease(t, to)
		lab.Kubectl(t, "wait", "k0smotroncontrolplane", cluster.Name, "--timeout=10m",
			"--for=jsonpath={.status.version}="+to.Kubernetes())
		stopReading()
	})
	cluster.Step(t, "WorkerOfPreviousMinorJoins", func(t *testing.T, cluster framework.Cluster) {
		lab.Kubectl(t, "annotate", "machinedeployment", cluster.Name+"-workers", "--overwrite",
			"machineset.cluster.x-k8s.io/skip-preflight-checks=ControlPlaneVersionSkew")
		lab.Kubectl(t, "delete", "machine", cluster.Machine(t), "--timeout=5m")
		cluster.WaitForAvailable(t, rolloutTimeout)
	})
	cluster.Step(t, "Workers", func(t *testing.T, cluster framework.Cluster) {
		cluster.SetWorkerRelease(t, to)
		cluster.WaitForRelease(t, to, 1, rolloutTimeout)
		cluster.StartLogReader(t)()
	})
	writer.Stop(t)
}

// Three controllers and a worker move to the next minor version by replacement, after a partial upgrade has been
// reverted.
func TestMachinesMinorUpgrade(t *testing.T) {
	from, to := releases(t, 12*time.Minute)
	cluster := lab.CreateOnMachines(t, "minor-machines", framework.WithRelease(from),
		framework.Patch("K0sControlPlane", `{spec: {replicas: 3}}`))
	cluster.WaitForStable(t, 3, rolloutTimeout)
	cluster.WaitForRelease(t, from, 4, rolloutTimeout)
	writer := cluster.StartWriter(t)

	cluster.Step(t, "RevertPartialUpgrade", func(t *testing.T, cluster framework.Cluster) {
		cluster.SetControllerRelease(t, to)
		lab.Kubectl(t, "wait", "k0scontrolplane", cluster.Name, "--timeout=10m",
			`--for=jsonpath={.status.versions[?(@.version=="`+to.Version+`")].version}`)
		assert.Equal(t, from.Version, statusVersion(t, "k0scontrolplane", cluster))
		cluster.SetControllerRelease(t, from)
		cluster.WaitForStable(t, 3, rolloutTimeout)
		cluster.WaitForRelease(t, from, 4, rolloutTimeout)
	})
	cluster.Step(t, "ControlPlane", func(t *testing.T, cluster framework.Cluster) {
		before := cluster.ControllerNames(t)
		cluster.SetControllerRelease(t, to)
		cluster.WaitForStable(t, 3, rolloutTimeout)
		assert.Equal(t, to.Version, statusVersion(t, "k0scontrolplane", cluster))
		for _, name := range cluster.ControllerNames(t) {
			assert.NotContains(t, before, name)
		}
	})
	cluster.Step(t, "Workers", func(t *testing.T, cluster framework.Cluster) {
		cluster.SetWorkerRelease(t, to)
		cluster.WaitForRelease(t, to, 4, rolloutTimeout)
		cluster.StartLogReader(t)()
	})
	writer.Stop(t)
}

func statusVersion(t *testing.T, kind string, cluster framework.Cluster) string {
	t.Helper()
	return lab.Kubectl(t, "get", kind, "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name,
		"--output=jsonpath={.items[0].status.version}")
}
