// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"errors"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// longWait exceeds the time after which a manager might stop waiting. The simulator in package decide covers longer periods.
const longWait = 11 * time.Minute

// A three-controller cluster survives a move, controller failures and network outages without losing an acknowledged write.
func TestThreeControllers(t *testing.T) {
	lab.RequireRealK0s(t)
	cluster := lab.CreateOnMachines(t, "three", framework.Patch("K0sControlPlane", `{spec: {replicas: 3}}`))
	t.Logf("Three controllers were voters after %s", cluster.WaitForStable(t, 3, 2*creationTimeout))
	cluster.WaitForAvailable(t, creationTimeout)
	cluster.Step(t, "LogsExecAndWebhook", logsExecAndWebhook) // The load balancer forwards only the API port.
	before := processIDs(t, cluster)
	cluster.Step(t, "Move", moveCluster)
	runExclusiveSteps(t, cluster) // Includes a minute of idle time.
	assert.Equal(t, before, processIDs(t, cluster), "no Machine may be replaced and no process restarted")
	if testing.Short() {
		return // The core set ends here.
	}
	cluster.Step(t, "ReplacePoweredOffController", replacePoweredOffController)
	lab.Parallel(t, 13*time.Minute) // The remaining steps are not timing-sensitive and can share the managers.
	cluster.Step(t, "SuspendProcesses", suspendProcesses)
	cluster.Step(t, "DeleteDuringOutage", deleteDuringOutage)
	cluster.Step(t, "DeletionBlockedByFailedMember", deletionBlockedByFailedMember)
	cluster.Step(t, "PowerOffDuringLeave", powerOffDuringLeave)
}

// moveCluster checks that clients can keep writing during clusterctl move.
func moveCluster(t *testing.T, cluster framework.Cluster) {
	framework.SkipIfCoreOnly(t)
	outage := whileWriting(t, cluster, func() {
		lab.MoveAndRestore(t)
		cluster.WaitForAvailable(t, 3*time.Minute)
		cluster.WaitForStable(t, 3, 3*time.Minute)
	})
	assert.LessOrEqual(t, outage, maxWriteOutage, "longest write outage")
}

// processIDs returns the PIDs of the Kubernetes components by Machine name.
func processIDs(t *testing.T, cluster framework.Cluster) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, member := range cluster.List(t, "Machine") {
		processes, err := lab.Exec(t, member.GetName(), "pidof", "etcd", "kube-apiserver", "kubelet", "containerd")
		require.NoError(t, err)
		found[member.GetName()] = processes
	}
	return found
}

// When a process on one controller is suspended, conditions report it and no Machine is deleted, even during a rollout.
func suspendProcesses(t *testing.T, cluster framework.Cluster) {
	before := uids(t, cluster)
	// Suspend etcd on each controller in turn, to include the controller that the manager is connected to.
	for i, stop := range []struct {
		machine.Signal

		machineCondition, aggregate string
	}{
		{machine.Signal{Process: "etcd"}, "EtcdMemberHealthy", "EtcdClusterHealthy"},
		{machine.Signal{Process: "etcd"}, "EtcdMemberHealthy", "EtcdClusterHealthy"},
		{machine.Signal{Process: "etcd"}, "EtcdMemberHealthy", "EtcdClusterHealthy"},
		{machine.Signal{Process: "kube-apiserver"}, "APIServerHealthy", "ControlPlaneComponentsHealthy"},
		{machine.Signal{Process: "k0s", Argument: "controller"}, "K0sControllerHealthy", "ControlPlaneComponentsHealthy"},
	} {
		victim := cluster.ControllerNames(t)[i%3]
		member := framework.Condition{Kind: "Machine", Name: victim, Type: stop.machineCondition}
		aggregate := framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: stop.aggregate}
		stop.Name = "STOP"
		lab.Signal(t, victim, stop.Signal)
		cluster.WaitForCondition(t, member.With("False"), 3*time.Minute)
		cluster.WaitForCondition(t, aggregate.With("False"), conditionTimeout)
		if i == 4 {
			template := cluster.Template(t)
			cluster.StartRollout(t, cluster.Name+"-controllers-4")
			assertNoMachineDeleted(t, cluster, before, 45*time.Second) // Covers two 20-second probe intervals.
			cluster.SetTemplate(t, template)
		}
		stop.Name = "CONT"
		lab.Signal(t, victim, stop.Signal)
		cluster.WaitForCondition(t, aggregate.With("True"), 3*time.Minute)
	}
	cluster.WaitForStable(t, 3, conditionTimeout)
	assert.Equal(t, before, uids(t, cluster), "no Machine may be replaced")
}

// assertNoMachineDeleted checks for the given duration that no control plane Machine is deleted or marked for deletion.
func assertNoMachineDeleted(t *testing.T, cluster framework.Cluster, before map[string]string, duration time.Duration) {
	t.Helper()
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(time.Second) {
		now := uids(t, cluster)
		for name, uid := range before {
			require.Equal(t, uid, now[name], "Machine %s was deleted while a member was unhealthy", name)
		}
		for _, controller := range cluster.Controllers(t) {
			require.Nil(
				t,
				controller.GetDeletionTimestamp(),
				"Machine %s was deleted while a member was unhealthy",
				controller.GetName(),
			)
		}
	}
	assert.Len(t, before, 3)
}

// uids returns the UIDs of the control plane Machines by name.
func uids(t *testing.T, cluster framework.Cluster) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, controller := range cluster.Controllers(t) {
		found[controller.GetName()] = string(controller.GetUID())
	}
	return found
}

// The deletion of two controllers is blocked while the load balancer is down, even across a manager restart.
func deleteDuringOutage(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	whileWriting(t, cluster, func() {
		withLoadBalancerDown(t, cluster, func() {
			lab.Kubectl(t, "delete", "machine", before[0], before[1], "--wait=false")
			framework.Sleep(30*time.Second, longWait)
			lab.KillManager(t, framework.MachinesManager)
			lab.WaitForLeader(t, framework.MachinesManager)
			time.Sleep(time.Minute) // Wait out the new manager's startup grace period.
			assert.Equal(t, before, cluster.ControllerNames(t))
		})
		cluster.WaitForStable(t, 3, 15*time.Minute)
	})
	assert.Contains(t, cluster.ControllerNames(t), before[2])
}

// A controller permanently loses power and is replaced when its Machine is deleted.
func replacePoweredOffController(t *testing.T, cluster framework.Cluster) {
	dead := cluster.ControllerNames(t)[0]
	outage := whileWriting(t, cluster, func() {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), dead))
		cluster.WaitForCondition(t, framework.Condition{Kind: "Machine", Name: dead, Type: "EtcdMemberHealthy"}.With("False"),
			conditionTimeout)
		lab.Kubectl(t, "delete", "machine", dead, "--wait=false")
		cluster.WaitForStable(t, 3, 4*time.Minute)
	})
	assert.LessOrEqual(t, outage, maxWriteOutage, "longest write outage")
	assert.NotContains(t, cluster.ControllerNames(t), dead)
}

// The deletion of a healthy controller is blocked until a failed controller has been deleted. The block must survive a
// manager restart while the API is unreachable.
func deletionBlockedByFailedMember(t *testing.T, cluster framework.Cluster) {
	const advice = "If a member cannot be repaired, delete its Machine"
	before := cluster.ControllerNames(t)
	dead, blocked := before[0], before[1]
	whileWriting(t, cluster, func() {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), dead))
		// Parallel scenarios kill the manager, which restarts failure detection. replacePoweredOffController checks the latency.
		cluster.WaitForCondition(t, framework.Condition{Kind: "Machine", Name: dead, Type: "EtcdMemberHealthy"}.With("False"),
			4*time.Minute)
		lab.Kubectl(t, "delete", "machine", blocked, "--wait=false")
		ready := framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "MachinesReady", Status: "False"}
		cluster.WaitForMessage(t, ready, advice, 3*time.Minute)
		framework.Sleep(0, longWait)
		withLoadBalancerDown(t, cluster, func() {
			lab.KillManager(t, framework.MachinesManager)
			lab.WaitForLeader(t, framework.MachinesManager)
			framework.Sleep(25*time.Second, time.Minute)
		})
		cluster.WaitForMessage(t, ready, advice, 3*time.Minute) // Still blocked once the API is reachable.
		assert.Contains(t, cluster.Get(t, "Machine", blocked).GetAnnotations(),
			"pre-terminate.delete.hook.machine.cluster.x-k8s.io/k0smotron-leave")
		lab.Kubectl(t, "delete", "machine", dead, "--wait=false")
		cluster.WaitForStable(t, 3, 10*time.Minute)
	})
	assert.Contains(t, cluster.ControllerNames(t), before[2])
}

// withLoadBalancerDown calls do while the cluster's load balancer rejects all connections.
func withLoadBalancerDown(t *testing.T, cluster framework.Cluster, do func()) {
	t.Helper()
	endpoint := lab.Kubectl(t, "get", "cluster", cluster.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	rule := func(change string) {
		out, err := exec.CommandContext(t.Context(), "ip", "netns", "exec", layout.BalancerNetns, "iptables", change, "INPUT",
			"--destination", endpoint, "--protocol", "tcp", "--jump", "REJECT", "--reject-with", "tcp-reset").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	rule("--insert")
	defer rule("--delete")
	do()
}

// A machine that permanently loses power while leaving is still removed from etcd.
func powerOffDuringLeave(t *testing.T, cluster framework.Cluster) {
	writer := cluster.StartWriter(t)
	cluster.Scale(t, 1)
	victim := waitForLeavingMember(t, cluster)
	require.NoError(t, lab.Agent.PowerCut(t.Context(), victim))
	t.Logf("powered off %s", victim)

	cluster.WaitForStable(t, 1, 10*time.Minute)
	assert.NotContains(t, cluster.ControllerNames(t), victim)
	writer.Stop(t)
}

// waitForLeavingMember waits for an EtcdMember with spec.leave set, and returns its name, which is also the Machine's name.
func waitForLeavingMember(t *testing.T, cluster framework.Cluster) string {
	t.Helper()
	var name string
	framework.Eventually(t, 6*time.Minute, func() error {
		for _, member := range cluster.EtcdMembers(t) {
			if leave, _, _ := unstructured.NestedBool(member.Object, "spec", "leave"); leave {
				name = member.GetName()
				return nil
			}
		}
		return errors.New("no EtcdMember has spec.leave set")
	})
	return name
}
