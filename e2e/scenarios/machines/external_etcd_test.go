// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// etcdPrefix is the cluster's key prefix in the external etcd.
const etcdPrefix = "/external"

// A control plane with external etcd and without kubelets scales up under continuous writes, and recovers from the loss of
// all controllers.
func TestExternalEtcd(t *testing.T) {
	runInParallel(t, 5*time.Minute)
	etcd := lab.StartEtcd(t)
	cluster := lab.CreateOnMachines(t, "external", withExternalEtcd(etcd), withoutNode(),
		framework.Patch("LabCluster", `{spec: {loadBalancer: {ports: [6443, 8132]}}}`))
	cluster.WaitForAvailable(t, creationTimeout)
	cluster.WaitForStableExternalStorage(t, 1, creationTimeout)
	cluster.Step(t, "LogsExecAndWebhookThroughKonnectivity", logsExecAndWebhook)
	whileWriting(t, cluster, func() {
		cluster.Scale(t, 3)
		cluster.WaitForStableExternalStorage(t, 3, 12*time.Minute)
	})

	count, err := etcd.CountKeys(t.Context(), etcdPrefix+"/configmaps/default/")
	require.NoError(t, err)
	assert.Positive(t, count, "ConfigMaps in %s", etcd.Endpoint)
	for _, controller := range cluster.ControllerNames(t) {
		// SIGCONT is harmless. It only tests whether an etcd process exists.
		_, err := lab.Agent.Signal(t.Context(), controller, machine.Signal{Name: "CONT", Process: "etcd"})
		assert.ErrorIs(t, err, machine.ErrNotFound, "etcd on %s", controller)
	}
	recoverFromLossOfAllControllers(t, cluster)
	cluster.Delete(t)
	cluster.WaitForCleanup(t)
}

// recoverFromLossOfAllControllers powers off every controller and runs the command that MachinesReady suggests to unblock
// the deletion of the Machines. A new controller must then serve the existing data.
func recoverFromLossOfAllControllers(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	assertCanary := writeCanary(t, cluster)
	lost := cluster.ControllerNames(t)
	for _, name := range lost {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), name))
	}
	cluster.Scale(t, 1)
	lab.Kubectl(t, append([]string{"delete", "machine", "--wait=false"}, lost...)...)
	for _, name := range lost {
		var command []string
		advice := regexp.MustCompile(`kubectl (annotate machine ` + name + ` \S+)`)
		framework.Eventually(t, 3*time.Minute, func() error {
			ready, _ := progress.Condition(cluster.Get(t, "K0sControlPlane", cluster.Name), "MachinesReady")
			if command = advice.FindStringSubmatch(ready.Message); command == nil {
				return fmt.Errorf("MachinesReady has no command to unblock the deletion of %s: %s", name, ready.Message)
			}
			return nil
		})
		lab.Kubectl(t, strings.Fields(command[1])...)
	}
	cluster.WaitForStableExternalStorage(t, 1, creationTimeout)
	assertCanary()
}

// withExternalEtcd configures the cluster to use an external etcd.
func withExternalEtcd(etcd *framework.Etcd) framework.Change {
	external := fmt.Sprintf(`{endpoints: [%q], etcdPrefix: %s}`, etcd.Endpoint, etcdPrefix)
	return framework.Patch("K0sControlPlane",
		`{spec: {k0sConfigSpec: {k0s: {spec: {storage: {type: etcd, etcd: {externalCluster: `+external+`}}}}}}}`)
}
