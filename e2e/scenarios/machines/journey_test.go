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

// One cluster lives through what clusters live through, in this order, while a client writes to it: it grows, is upgraded, has
// controllers replaced, shrinks and goes. Managers die while it comes, is replaced and goes. One step can be run alone.
func TestJourney(t *testing.T) {
	if !lab.K0s().StandIn {
		lab.Parallel(t, 14*time.Minute)
	}
	cluster := lab.CreateOnMachines(t, "life")
	comesUnderKills(t, cluster)
	cluster.Step(t, "Endpoint", assertEndpoint)
	if lab.K0s().StandIn { // TestThreeControllers is skipped.
		withUndisturbedManagers(t, cluster)
	}
	cluster.Step(t, "To3", func(t *testing.T, cluster framework.Cluster) {
		scales(t, cluster, 3)
		assert.ElementsMatch(t, []string{"a", "b", "c"}, failureDomains(t, cluster), "each in a domain of its own")
		framework.Eventually(t, fromNothing, func() error { return nothingOpen(t, cluster) })
		described, err := lab.Clusterctl(t.Context(), "describe", "cluster", cluster.Name, "--namespace="+framework.Namespace)
		require.NoError(t, err)
		t.Log("\n" + described)
	})
	cluster.Step(t, "OldMachines", oldMachines)
	cluster.Step(t, "Upgrade", upgrades)
	cluster.Step(t, "ReplacedUnderKills", replacedUnderKills)
	cluster.Step(t, "To5", func(t *testing.T, cluster framework.Cluster) {
		framework.SkipIfCoreOnly(t)
		assert.LessOrEqual(t, scales(t, cluster, 5), tolerable, "nothing could be written")
	})
	cluster.Step(t, "To1", func(t *testing.T, cluster framework.Cluster) { scales(t, cluster, 1) })
	cluster.Step(t, "Tour", func(t *testing.T, cluster framework.Cluster) {
		require.NoError(t, tour.Tour{
			Paths: lab.Paths, Out: os.Stdout, Cluster: cluster.Name, Namespace: framework.Namespace,
		}.Run(t.Context()))
	})
	cluster.Step(t, "Gone", goesUnderKills)
}

// withUndisturbedManagers are the steps during which no other cluster may need the managers, and nobody may kill them.
func withUndisturbedManagers(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	cluster.Step(t, "OwnersAndFinalizers", func(t *testing.T, cluster framework.Cluster) {
		capichecks.Run(t, lab, cluster, "K0sControlPlane")
		cluster.WaitForAvailable(t, 2*time.Minute)
	})
	cluster.Step(t, "Idle", func(t *testing.T, cluster framework.Cluster) {
		cluster.AssertIdle(t, framework.BootstrapManager, framework.MachinesManager)
	})
}

// scales wishes for that many controllers, and returns how long nothing could be written on the way. With fewer than three
// members the one that goes, or its leader, is all there is.
func scales(t *testing.T, cluster framework.Cluster, replicas int) time.Duration {
	t.Helper()
	lab.RequireRealK0s(t)
	return whileWriting(t, cluster, func() {
		cluster.Scale(t, replicas)
		cluster.WaitForStable(t, replicas, 12*time.Minute)
	})
}

// nothingOpen says which condition of the Cluster, its control plane or their Machines is not as it should be at rest.
func nothingOpen(t *testing.T, cluster framework.Cluster) error {
	t.Helper()
	resting := []string{"Deleting", "Paused", "Remediating", "RollingOut", "ScalingDown", "ScalingUp", "Updating"}
	var open []error
	for _, kind := range []string{"Cluster", "K0sControlPlane", "Machine"} {
		for _, object := range cluster.List(t, kind) {
			conditions, _, err := unstructured.NestedSlice(object.Object, "status", "conditions")
			require.NoError(t, err)
			for _, condition := range conditions {
				condition, _ := condition.(map[string]any)
				kindOf, want := fmt.Sprint(condition["type"]), "True"
				if slices.Contains(resting, kindOf) {
					want = "False"
				}
				if condition["status"] != want {
					open = append(open, fmt.Errorf("%s/%s %s=%v: %v", kind, object.GetName(), kindOf, condition["status"],
						condition["message"]))
				}
			}
		}
	}
	return errors.Join(open...)
}

// oldMachines: what another build of the provider has rendered otherwise stays as it is.
func oldMachines(t *testing.T, cluster framework.Cluster) {
	lab.RequireRealK0s(t)
	before := cluster.ControllerNames(t)
	for _, config := range before {
		lab.Kubectl(t, "patch", "k0scontrollerconfig", config, "--type=merge", "--patch",
			`{"spec":{"postK0sCommands":["echo what an older build did"]}}`)
	}
	for _, manager := range []string{framework.MachinesManager, framework.BootstrapManager} {
		lab.KillManager(t, manager)
		lab.WaitForLeader(t, manager)
	}
	cluster.WaitForNoWrites(t, 30*time.Second, 3*time.Minute)
	cluster.WaitForStable(t, 3, requestPatience)
	assert.Equal(t, before, cluster.ControllerNames(t), "Machines of the control plane")
}

// upgrades replaces every controller by one of another release of k0s.
func upgrades(t *testing.T, cluster framework.Cluster) {
	lab.RequireRealK0s(t)
	version, sum := lab.UpgradeTarget(t)
	before := cluster.ControllerNames(t)
	var seen []int
	longest := whileWriting(t, cluster, func() {
		// The infrastructure changes with it, so that there is something to do also without a second release.
		cluster.Copy(t, "labmachinetemplate", "life-controllers", "life-controllers-2", `{}`)
		cluster.PatchControlPlane(t, fmt.Sprintf(`{"spec":{"version":%q,
			"machineTemplate":{"spec":{"infrastructureRef":{"name":"life-controllers-2"}}},
			"k0sConfigSpec":{"downloadOptions":{"checksums":[{"arch":%q,"sha256":%q}]}}}}`, version, layout.Arch(), sum))
		seen = replaced(t, cluster, before)
	})
	assert.LessOrEqual(t, longest, tolerable, "nothing could be written")
	assert.GreaterOrEqual(t, slices.Min(seen), 3, "Machines at the same time")
	assert.LessOrEqual(t, slices.Max(seen), 4, "Machines at the same time")
	running := lab.Kubectl(t, "get", "k0scontrolplane", cluster.Name, "-o", "jsonpath={.status.version}")
	assert.Equal(t, version, running)
}

// replacedUnderKills replaces the oldest controller, and for the patient all of them, by a manager that dies after each of its
// actions. The old one goes first.
func replacedUnderKills(t *testing.T, cluster framework.Cluster) {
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
	longest := whileWriting(t, cluster, func() {
		cluster.PatchControlPlane(t, `{"spec":{"updateStrategy":"RecreateDeleteFirst","rollout":{"after":"`+after+`"}}}`)
		cluster.KillAtEveryAction(t, 20*time.Minute, func() error {
			now := cluster.ControllerNames(t)
			require.LessOrEqual(t, len(now), 3, "no Machine more than wished: %v", now)
			require.GreaterOrEqual(t, len(now), 2, "one less than wished at most: %v", now)
			if len(now) < 3 ||
				slices.ContainsFunc(old, func(one unstructured.Unstructured) bool { return slices.Contains(now, one.GetName()) }) {
				return fmt.Errorf("not all are replaced yet: %v", now)
			}
			return cluster.CheckCondition(t,
				framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "MachinesReady", Status: "True"})
		}, framework.MachinesManager)
		cluster.WaitForStable(t, 3, 10*time.Minute)
	})
	assert.LessOrEqual(t, longest, tolerable, "nothing could be written")
	cluster.PatchControlPlane(t, `{"spec":{"updateStrategy":"Recreate"}}`) // Fewer than three controllers need the one to come first.
}

// replaced waits until none of the Machines of before is left and the control plane is at rest again, and returns how
// many Machines were seen at the same time.
func replaced(t *testing.T, cluster framework.Cluster, before []string) []int {
	t.Helper()
	var seen []int
	framework.Eventually(t, time.Duration(len(before))*10*time.Minute, func() error {
		now := cluster.ControllerNames(t)
		seen = append(seen, len(now))
		left := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return !slices.Contains(now, name) })
		if len(left) > 0 {
			return fmt.Errorf("not replaced yet are Machines %v of %v", left, now)
		}
		return nil
	})
	cluster.WaitForStable(t, len(before), 10*time.Minute)
	return seen
}

// assertEndpoint checks that the cluster is reached through the address of its load balancer alone.
func assertEndpoint(t *testing.T, cluster framework.Cluster) {
	host := lab.Kubectl(t, "get", "labcluster", cluster.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	assert.True(t, strings.HasPrefix(host, "10.211.0.1"), "%s is an address of load balancers", host)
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
