// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/demo/tour"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/capichecks"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// One cluster is created, scaled up, upgraded, rolled out, scaled down and deleted, while a client checks for lost writes.
// The managers are killed repeatedly during the creation, rollout and deletion. Each step can also run alone.
func TestJourney(t *testing.T) {
	if !lab.K0s().StandIn {
		lab.Parallel(t, 14*time.Minute)
	}
	cluster := lab.CreateOnMachines(t, "life")
	createWithManagerKills(t, cluster)
	cluster.Step(t, "Endpoint", assertEndpoint)
	if lab.K0s().StandIn { // TestThreeControllers is skipped.
		runExclusiveSteps(t, cluster)
	}
	cluster.Step(t, "ScaleTo3", func(t *testing.T, cluster framework.Cluster) {
		scaleTo(t, cluster, 3)
		assert.ElementsMatch(
			t,
			[]string{"a", "b", "c"},
			failureDomains(t, cluster),
			"controllers must be spread across failure domains",
		)
		framework.Eventually(t, creationTimeout, func() error { return checkSteadyConditions(t, cluster) })
		described, err := lab.Clusterctl(t.Context(), "describe", "cluster", cluster.Name, "--namespace="+framework.Namespace)
		require.NoError(t, err)
		t.Log("\n" + described)
	})
	cluster.Step(t, "KeepMachinesFromOlderProvider", keepMachinesFromOlderProvider)
	cluster.Step(t, "Upgrade", upgradeK0s)
	cluster.Step(t, "RollOutWithManagerKills", rollOutWithManagerKills)
	cluster.Step(t, "ScaleTo5", func(t *testing.T, cluster framework.Cluster) {
		framework.SkipIfCoreOnly(t)
		assert.LessOrEqual(t, scaleTo(t, cluster, 5), maxWriteOutage, "longest write outage")
	})
	cluster.Step(t, "ScaleTo1", func(t *testing.T, cluster framework.Cluster) { scaleTo(t, cluster, 1) })
	cluster.Step(t, "Tour", func(t *testing.T, cluster framework.Cluster) {
		require.NoError(t, tour.Tour{
			Paths: lab.Paths, Out: os.Stdout, Cluster: cluster.Name, Namespace: framework.Namespace,
		}.Run(t.Context()))
	})
	cluster.Step(t, "DeleteWithManagerKills", deleteWithManagerKills)
}

// runExclusiveSteps runs the steps during which no other scenario may use or kill the managers.
func runExclusiveSteps(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	cluster.Step(t, "OwnersAndFinalizers", func(t *testing.T, cluster framework.Cluster) {
		capichecks.Run(t, lab, cluster, "K0sControlPlane")
		cluster.WaitForAvailable(t, 2*time.Minute)
	})
	cluster.Step(t, "Idle", func(t *testing.T, cluster framework.Cluster) {
		cluster.AssertIdle(t, framework.BootstrapManager, framework.MachinesManager)
	})
}

// scaleTo scales the control plane and returns the longest write outage. With fewer than three members, a membership change
// can interrupt writes.
func scaleTo(t *testing.T, cluster framework.Cluster, replicas int) time.Duration {
	t.Helper()
	lab.RequireRealK0s(t)
	return whileWriting(t, cluster, func() {
		cluster.Scale(t, replicas)
		cluster.WaitForStable(t, replicas, 12*time.Minute)
	})
}

// checkSteadyConditions returns an error for each condition of the Cluster, its control plane or its Machines that indicates
// a failure or an operation in progress.
func checkSteadyConditions(t *testing.T, cluster framework.Cluster) error {
	t.Helper()
	negativePolarity := []string{"Deleting", "Paused", "Remediating", "RollingOut", "ScalingDown", "ScalingUp", "Updating"}
	var errs []error
	for _, kind := range []string{"Cluster", "K0sControlPlane", "Machine"} {
		for _, object := range cluster.List(t, kind) {
			conditions, _, err := unstructured.NestedSlice(object.Object, "status", "conditions")
			require.NoError(t, err)
			for _, condition := range conditions {
				condition, _ := condition.(map[string]any)
				conditionType, want := fmt.Sprint(condition["type"]), "True"
				if slices.Contains(negativePolarity, conditionType) {
					want = "False"
				}
				if condition["status"] != want {
					errs = append(errs, fmt.Errorf("%s/%s %s=%v: %v", kind, object.GetName(), conditionType, condition["status"],
						condition["message"]))
				}
			}
		}
	}
	return errors.Join(errs...)
}

// keepMachinesFromOlderProvider checks that configs rendered by another provider version do not trigger a rollout.
func keepMachinesFromOlderProvider(t *testing.T, cluster framework.Cluster) {
	lab.RequireRealK0s(t)
	before := cluster.ControllerNames(t)
	for _, config := range before {
		lab.Kubectl(t, "patch", "k0scontrollerconfig", config, "--type=merge", "--patch",
			`{"spec":{"postK0sCommands":["echo rendered by an older provider"]}}`)
	}
	for _, manager := range []string{framework.MachinesManager, framework.BootstrapManager} {
		lab.KillManager(t, manager)
		lab.WaitForLeader(t, manager)
	}
	cluster.WaitForNoWrites(t, 30*time.Second, 3*time.Minute)
	cluster.WaitForStable(t, 3, conditionTimeout)
	assert.Equal(t, before, cluster.ControllerNames(t), "Machines of the control plane")
}

// upgradeK0s replaces every controller with one that runs another k0s release.
func upgradeK0s(t *testing.T, cluster framework.Cluster) {
	lab.RequireRealK0s(t)
	version, sum := lab.UpgradeTarget(t)
	before := cluster.ControllerNames(t)
	verifyEvents := cluster.ExpectEvents(t, "K0sControlPlane",
		"MachineCreated", "ControllerJoined", "MachineDeleted", "EtcdMemberRemovalRequested", "MachineReleased")
	var machineCounts []int
	outage := whileWriting(t, cluster, func() {
		// Also change the infrastructure template, to force a rollout even if only one k0s release is available.
		cluster.Copy(t, "labmachinetemplate", "life-controllers", "life-controllers-2", `{}`)
		cluster.PatchControlPlane(t, fmt.Sprintf(`{"spec":{"version":%q,
			"machineTemplate":{"spec":{"infrastructureRef":{"name":"life-controllers-2"}}},
			"k0sConfigSpec":{"downloadOptions":{"checksums":[{"arch":%q,"sha256":%q}]}}}}`, version, layout.Arch(), sum))
		machineCounts = waitForReplacement(t, cluster, before)
	})
	assert.LessOrEqual(t, outage, maxWriteOutage, "longest write outage")
	assert.GreaterOrEqual(t, slices.Min(machineCounts), 3, "number of Machines during the rollout")
	assert.LessOrEqual(t, slices.Max(machineCounts), 4, "number of Machines during the rollout")
	running := lab.Kubectl(t, "get", "k0scontrolplane", cluster.Name, "-o", "jsonpath={.status.version}")
	assert.Equal(t, version, running)
	verifyEvents()
}

// rollOutWithManagerKills replaces the oldest controller (all controllers with LONG=1) using RecreateDeleteFirst, and kills
// the manager after each of its actions.
func rollOutWithManagerKills(t *testing.T, cluster framework.Cluster) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	old := cluster.Controllers(t)
	slices.SortFunc(old, func(a, b unstructured.Unstructured) int {
		return a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time)
	})
	if !framework.LongRun() {
		old = old[:1]
	}
	after := old[len(old)-1].GetCreationTimestamp().Add(time.Second).UTC().Format(time.RFC3339)
	outage := whileWriting(t, cluster, func() {
		cluster.PatchControlPlane(t, `{"spec":{"updateStrategy":"RecreateDeleteFirst","rollout":{"after":"`+after+`"}}}`)
		cluster.KillAtEveryAction(t, 20*time.Minute, func() error {
			now := cluster.ControllerNames(t)
			require.LessOrEqual(t, len(now), 3, "RecreateDeleteFirst must not add a surge Machine: %v", now)
			require.GreaterOrEqual(t, len(now), 2, "at most one Machine may be missing: %v", now)
			if len(now) < 3 ||
				slices.ContainsFunc(
					old,
					func(member unstructured.Unstructured) bool { return slices.Contains(now, member.GetName()) },
				) {
				return fmt.Errorf("the rollout has not finished: %v", now)
			}
			return cluster.CheckCondition(t,
				framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "MachinesReady", Status: "True"})
		}, framework.MachinesManager)
		cluster.WaitForStable(t, 3, 10*time.Minute)
	})
	assert.LessOrEqual(t, outage, maxWriteOutage, "longest write outage")
	cluster.PatchControlPlane(t, `{"spec":{"updateStrategy":"Recreate"}}`) // Required below three replicas.
}

// waitForReplacement waits until the given Machines are replaced and the control plane is stable. It returns the number of
// Machines at each poll.
func waitForReplacement(t *testing.T, cluster framework.Cluster, before []string) []int {
	t.Helper()
	var machineCounts []int
	framework.Eventually(t, time.Duration(len(before))*10*time.Minute, func() error {
		now := cluster.ControllerNames(t)
		machineCounts = append(machineCounts, len(now))
		left := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return !slices.Contains(now, name) })
		if len(left) > 0 {
			return fmt.Errorf("waiting for Machines %v to be replaced; current Machines: %v", left, now)
		}
		return nil
	})
	cluster.WaitForStable(t, len(before), 10*time.Minute)
	return machineCounts
}

// assertEndpoint checks that the control plane endpoint is the load balancer's address.
func assertEndpoint(t *testing.T, cluster framework.Cluster) {
	host := lab.Kubectl(t, "get", "labcluster", cluster.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	assert.True(t, strings.HasPrefix(host, "10.211.0.1"), "%s must be in the load balancer address range", host)
	assert.Equal(t, host+" 6443", lab.Kubectl(t, "get", "cluster", cluster.Name, "-o",
		"jsonpath={.spec.controlPlaneEndpoint.host} {.spec.controlPlaneEndpoint.port}"))
}

func failureDomains(t *testing.T, cluster framework.Cluster) []string {
	t.Helper()
	var domains []string
	for _, controller := range cluster.Controllers(t) {
		domain, _, err := unstructured.NestedString(controller.Object, "spec", "failureDomain")
		require.NoError(t, err)
		domains = append(domains, domain)
	}
	return domains
}
