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

// long is more than any time after which a manager might stop waiting. Days are played by the histories of the decisions.
const long = 11 * time.Minute

// What is done to a control plane of three machines. Nothing that was acknowledged is lost.
func TestThreeControllers(t *testing.T) {
	lab.RequireRealK0s(t)
	cluster := lab.CreateOnMachines(t, "three", framework.Patch("K0sControlPlane", `{spec: {replicas: 3}}`))
	assert.LessOrEqual(t, cluster.WaitForStable(t, 3, 2*fromNothing), 150*time.Second, "from nothing to three that vote")
	cluster.WaitForAvailable(t, fromNothing)
	cluster.Step(t, "LogsExecAndWebhook", logsExecAndWebhook) // The load balancer forwards only the API port.
	before := programs(t, cluster)
	cluster.Step(t, "Moved", moved)
	withUndisturbedManagers(t, cluster) // It ends with a minute at rest.
	assert.Equal(t, before, programs(t, cluster), "no Machine is replaced, and no program started again")
	if testing.Short() {
		return // The core set ends here.
	}
	cluster.Step(t, "PoweredOff", poweredOff)
	lab.Parallel(t, 13*time.Minute) // What has a bound on its time, or needs the managers for itself, has run alone.
	cluster.Step(t, "Stopped", stopped)
	cluster.Step(t, "DeletedInSilence", deletedInSilence)
	cluster.Step(t, "HeldForADeadOne", heldForADeadOne)
	cluster.Step(t, "PowerOffInALeave", powerOffInALeave)
}

// moved: a client notices nothing when clusterctl moves the cluster to managers that know nothing of it.
func moved(t *testing.T, cluster framework.Cluster) {
	framework.SkipIfCoreOnly(t)
	longest := whileWriting(t, cluster, func() {
		lab.MoveAndRestore(t)
		cluster.WaitForAvailable(t, 3*time.Minute)
		cluster.WaitForStable(t, 3, 3*time.Minute)
	})
	assert.LessOrEqual(t, longest, time.Second, "nothing could be written")
}

// programs are the ids of the processes of Kubernetes on each machine of the cluster.
func programs(t *testing.T, cluster framework.Cluster) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, one := range cluster.List(t, "Machine") {
		processes, err := lab.Exec(t, one.GetName(), "pidof", "etcd", "kube-apiserver", "kubelet", "containerd")
		require.NoError(t, err)
		found[one.GetName()] = processes
	}
	return found
}

// A program of one of three controllers stands still: conditions say so, and nobody is deleted for it, although a rollout
// waits to do so.
func stopped(t *testing.T, cluster framework.Cluster) {
	before := uids(t, cluster)
	// The manager's own connection leads to one of the controllers, and the others are seen through that: so each of them
	// has its turn.
	for i, stop := range []struct {
		machine.Signal

		ofMachine, all string
	}{
		{machine.Signal{Process: "etcd"}, "EtcdMemberHealthy", "EtcdClusterHealthy"},
		{machine.Signal{Process: "etcd"}, "EtcdMemberHealthy", "EtcdClusterHealthy"},
		{machine.Signal{Process: "etcd"}, "EtcdMemberHealthy", "EtcdClusterHealthy"},
		{machine.Signal{Process: "kube-apiserver"}, "APIServerHealthy", "ControlPlaneComponentsHealthy"},
		{machine.Signal{Process: "k0s", Argument: "controller"}, "K0sControllerHealthy", "ControlPlaneComponentsHealthy"},
	} {
		victim := cluster.ControllerNames(t)[i%3]
		one := framework.Condition{Kind: "Machine", Name: victim, Type: stop.ofMachine}
		all := framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: stop.all}
		stop.Name = "STOP"
		lab.Signal(t, victim, stop.Signal)
		cluster.WaitForCondition(t, one.With("False"), 3*time.Minute)
		cluster.WaitForCondition(t, all.With("False"), requestPatience)
		if i == 4 {
			template := cluster.Template(t)
			cluster.StartRollout(t, cluster.Name+"-controllers-4")
			nothingIsDeleted(t, cluster, before, 45*time.Second) // Each machine is looked at every 20 s.
			cluster.SetTemplate(t, template)
		}
		stop.Name = "CONT"
		lab.Signal(t, victim, stop.Signal)
		cluster.WaitForCondition(t, all.With("True"), 3*time.Minute)
	}
	cluster.WaitForStable(t, 3, requestPatience)
	assert.Equal(t, before, uids(t, cluster), "nobody is replaced for it")
}

// nothingIsDeleted watches that all Machines stay, and none of them is being deleted.
func nothingIsDeleted(t *testing.T, cluster framework.Cluster, before map[string]string, watched time.Duration) {
	t.Helper()
	for end := time.Now().Add(watched); time.Now().Before(end); time.Sleep(time.Second) {
		now := uids(t, cluster)
		for name, uid := range before {
			require.Equal(t, uid, now[name], "Machine %s, while a member is not healthy", name)
		}
		for _, controller := range cluster.Controllers(t) {
			require.Nil(t, controller.GetDeletionTimestamp(), "Machine %s, while a member is not healthy", controller.GetName())
		}
	}
	assert.Len(t, before, 3)
}

// uids are those of the control plane's Machines, by name.
func uids(t *testing.T, cluster framework.Cluster) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, controller := range cluster.Controllers(t) {
		found[controller.GetName()] = string(controller.GetUID())
	}
	return found
}

// Two controllers are deleted while only the load balancer is down, and the manager is restarted meanwhile.
func deletedInSilence(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	whileWriting(t, cluster, func() {
		severed(t, cluster, func() {
			lab.Kubectl(t, "delete", "machine", before[0], before[1], "--wait=false")
			framework.Sleep(30*time.Second, long)
			lab.KillManager(t, framework.MachinesManager)
			lab.WaitForLeader(t, framework.MachinesManager)
			time.Sleep(time.Minute) // So long a new manager holds back what it judges.
			assert.Equal(t, before, cluster.ControllerNames(t))
		})
		cluster.WaitForStable(t, 3, 15*time.Minute)
	})
	assert.Contains(t, cluster.ControllerNames(t), before[2])
}

// A controller loses its power for good. When its Machine is deleted another one takes its place.
func poweredOff(t *testing.T, cluster framework.Cluster) {
	dead := cluster.ControllerNames(t)[0]
	longest := whileWriting(t, cluster, func() {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), dead))
		cluster.WaitForCondition(t, framework.Condition{Kind: "Machine", Name: dead, Type: "EtcdMemberHealthy"}.With("False"),
			requestPatience)
		lab.Kubectl(t, "delete", "machine", dead, "--wait=false")
		cluster.WaitForStable(t, 3, 4*time.Minute)
	})
	assert.LessOrEqual(t, longest, tolerable, "nothing could be written")
	assert.NotContains(t, cluster.ControllerNames(t), dead)
}

// A healthy controller is deleted while another one is dead. It is held, also by a new manager that has never had an answer, until
// the dead one is deleted, too, which goes first.
func heldForADeadOne(t *testing.T, cluster framework.Cluster) {
	const advice = "delete the Machine of one that cannot be repaired"
	before := cluster.ControllerNames(t)
	dead, held := before[0], before[1]
	whileWriting(t, cluster, func() {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), dead))
		// Others kill the manager, and each new one has to watch for itself. How soon one tells is held by poweredOff.
		cluster.WaitForCondition(t, framework.Condition{Kind: "Machine", Name: dead, Type: "EtcdMemberHealthy"}.With("False"),
			4*time.Minute)
		lab.Kubectl(t, "delete", "machine", held, "--wait=false")
		ready := framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "MachinesReady", Status: "False"}
		cluster.WaitForMessage(t, ready, advice, 3*time.Minute)
		framework.Sleep(0, long)
		severed(t, cluster, func() {
			lab.KillManager(t, framework.MachinesManager)
			lab.WaitForLeader(t, framework.MachinesManager)
			framework.Sleep(25*time.Second, time.Minute)
		})
		cluster.WaitForMessage(t, ready, advice, 3*time.Minute) // With an answer, too.
		assert.Contains(t, cluster.Get(t, "Machine", held).GetAnnotations(),
			"pre-terminate.delete.hook.machine.cluster.x-k8s.io/k0smotron-leave")
		lab.Kubectl(t, "delete", "machine", dead, "--wait=false")
		cluster.WaitForStable(t, 3, 10*time.Minute)
	})
	assert.Contains(t, cluster.ControllerNames(t), before[2])
}

// severed does something while the load balancer of a cluster refuses every connection.
func severed(t *testing.T, cluster framework.Cluster, do func()) {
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

// A machine that loses its power for good while it leaves is taken out of etcd all the same.
func powerOffInALeave(t *testing.T, cluster framework.Cluster) {
	writer := cluster.StartWriter(t)
	cluster.Scale(t, 1)
	victim := leaving(t, cluster)
	require.NoError(t, lab.Agent.PowerCut(t.Context(), victim))
	t.Logf("%s has no power any more", victim)

	cluster.WaitForStable(t, 1, 10*time.Minute)
	assert.NotContains(t, cluster.ControllerNames(t), victim)
	writer.Stop(t)
}

// leaving waits until a member of etcd has been told to leave, and returns its name, which is its Machine's.
func leaving(t *testing.T, cluster framework.Cluster) string {
	t.Helper()
	var name string
	framework.Eventually(t, 6*time.Minute, func() error {
		for _, member := range cluster.EtcdMembers(t) {
			if leave, _, _ := unstructured.NestedBool(member.Object, "spec", "leave"); leave {
				name = member.GetName()
				return nil
			}
		}
		return errors.New("no member has been told to leave")
	})
	return name
}
