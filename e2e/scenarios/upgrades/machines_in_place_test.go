// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// Three controllers and two workers move to the next minor version in place, using only the lab's mirror. A replacement
// of the same Machines follows, to compare the durations.
func TestMachinesInPlace(t *testing.T) {
	from, to := releases(t, 15*time.Minute)
	cluster := createInPlaceCluster(t, "in-place", from, 2)
	var inPlace time.Duration

	cluster.Step(t, "Upgrade", func(t *testing.T, cluster framework.Cluster) {
		before, writer := uidsByMachine(t, cluster), cluster.StartWriter(t)
		verifyEvents := cluster.ExpectEvents(t, "K0sControlPlane", "InPlaceUpdateStarted", "InPlaceUpdateCompleted")
		cluster.SetControllerRelease(t, to)
		cluster.SetWorkerRelease(t, to)
		controllers := framework.Eventually(t, 2*rolloutTimeout, func() error { return checkControllers(t, cluster, to) })
		inPlace = controllers + cluster.WaitForRelease(t, to, 5, rolloutTimeout)
		t.Logf("in place: %.0f s, of which the controllers took %.0f s", inPlace.Seconds(), controllers.Seconds())
		writer.Stop(t)
		assert.Equal(t, before, uidsByMachine(t, cluster), "no Machine may be replaced")
		verifyUpdated(t, cluster, to)
		verifyEvents()
		cluster.StartLogReader(t)()
	})
	cluster.Step(t, "CompareWithReplacement", func(t *testing.T, cluster framework.Cluster) {
		before, writer, start := uidsByMachine(t, cluster), cluster.StartWriter(t), time.Now()
		cluster.StartRollout(t, cluster.Name+"-controllers-2")
		waitForRollout(t, cluster, "requires replacement because")
		cluster.WaitForStable(t, 3, 2*rolloutTimeout)
		lab.Kubectl(t, "patch", "machinedeployment", cluster.Name+"-workers", "--type=merge", "--patch",
			fmt.Sprintf(`{"spec":{"rollout":{"after":%q}}}`, time.Now().Format(time.RFC3339)))
		for name := range before {
			lab.Kubectl(t, "wait", "machine", name, "--for=delete", "--timeout=15m")
		}
		cluster.WaitForRelease(t, to, 5, rolloutTimeout)
		elapsed := time.Since(start).Seconds()
		t.Logf("replacement: %.0f s; in place took %.0f%% of that", elapsed, 100*inPlace.Seconds()/elapsed)
		writer.Stop(t)
	})
}

// createInPlaceCluster creates a cluster with three controllers and waits until it is available.
func createInPlaceCluster(t *testing.T, name string, release framework.Release, workers int) framework.Cluster {
	lab.InstallInPlaceExtension(t)
	cluster := lab.CreateOnMachines(t, name, framework.WithRelease(release), framework.WithInPlaceWorkers(),
		framework.Patch("K0sControlPlane", `{spec: {replicas: 3, updateStrategy: InPlace}}`),
		framework.Patch("MachineDeployment", fmt.Sprintf(`{spec: {replicas: %d}}`, workers)))
	cluster.WaitForStable(t, 3, rolloutTimeout)
	cluster.WaitForRelease(t, release, 3+workers, rolloutTimeout)
	return cluster
}

func uidsByMachine(t *testing.T, cluster framework.Cluster) map[string]types.UID {
	uids := map[string]types.UID{}
	for _, machine := range cluster.List(t, "Machine") {
		uids[machine.GetName()] = machine.GetUID()
	}
	return uids
}

func waitForRollout(t *testing.T, cluster framework.Cluster, message string) {
	rollingOut := framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "RollingOut", Status: "True"}
	cluster.WaitForMessage(t, rollingOut, message, rolloutTimeout)
}

// checkControllers returns an error until all controllers report the release. It fails the test if a Machine reports
// the release before its kubelet does.
func checkControllers(t *testing.T, cluster framework.Cluster, release framework.Release) (err error) {
	for _, machine := range cluster.Controllers(t) {
		if version := machine.Object["spec"].(map[string]any)["version"]; version != release.Version {
			err = fmt.Errorf("machine %s has version %s", machine.GetName(), version)
			continue
		}
		node := &corev1.Node{}
		if cluster.Workload(t).Get(t.Context(), client.ObjectKey{Name: machine.GetName()}, node) == nil {
			require.Equal(t, release.Kubernetes(), node.Status.NodeInfo.KubeletVersion, machine.GetName())
		}
	}
	return err
}

// verifyUpdated checks that every k0s process is the release, and that no Plan, signal or cordon remains.
func verifyUpdated(t *testing.T, cluster framework.Cluster, release framework.Release) {
	cluster.WaitForStable(t, 3, rolloutTimeout)
	assert.Equal(t, release.Version, statusVersion(t, "k0scontrolplane", cluster))
	for name := range uidsByMachine(t, cluster) {
		status, err := lab.Exec(t, name, "k0s", "status")
		require.NoError(t, err)
		assert.Contains(t, status, "Version: "+release.Version, name)
	}
	framework.Eventually(t, time.Minute, func() error {
		objects := inWorkload(t, cluster, "kubectl get plans,controlnodes,nodes -o yaml")
		for _, leftover := range []string{"kind: Plan", autopilot.SignalAnnotation, "unschedulable: true"} {
			if strings.Contains(objects, leftover) {
				return fmt.Errorf("the workload cluster still contains %q", leftover)
			}
		}
		return nil
	})
}
