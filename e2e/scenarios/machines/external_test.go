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

// etcdPrefix is where the cluster keeps its data in an etcd that others may use, too.
const etcdPrefix = "/external"

// A control plane whose data is in an etcd of the user's grows while a client writes all the time. How it is replaced and
// shrinks is the same as with members of its own, without them. Its controllers are no Nodes.
func TestExternalEtcd(t *testing.T) {
	waits(t, 5*time.Minute)
	etcd := lab.StartEtcd(t)
	cluster := lab.CreateOnMachines(t, "external", storedIn(etcd), withoutNode(),
		framework.Patch("LabCluster", `{spec: {loadBalancer: {ports: [6443, 8132]}}}`))
	cluster.WaitForAvailable(t, fromNothing)
	cluster.WaitForStableExternalStorage(t, 1, fromNothing)
	cluster.Step(t, "LogsExecAndWebhookThroughKonnectivity", logsExecAndWebhook)
	whileWriting(t, cluster, func() {
		cluster.Scale(t, 3)
		cluster.WaitForStableExternalStorage(t, 3, 12*time.Minute)
	})

	count, err := etcd.CountKeys(t.Context(), etcdPrefix+"/configmaps/default/")
	require.NoError(t, err)
	assert.Positive(t, count, "ConfigMaps in %s", etcd.Endpoint)
	for _, controller := range cluster.ControllerNames(t) {
		// The signal changes nothing: whether anybody gets it is what is asked.
		_, err := lab.Agent.Signal(t.Context(), controller, machine.Signal{Name: "CONT", Process: "etcd"})
		assert.ErrorIs(t, err, machine.ErrNotFound, "etcd on %s", controller)
	}
	allAreLost(t, cluster)
	cluster.Delete(t)
	cluster.WaitForCleanup(t)
}

// allAreLost cuts the power of every controller. Their Machines are held until somebody does what the condition says; then a
// new controller takes up the data.
func allAreLost(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	isKept := keep(t, cluster)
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
				return fmt.Errorf("MachinesReady does not say how to let %s go: %s", name, ready.Message)
			}
			return nil
		})
		lab.Kubectl(t, strings.Fields(command[1])...)
	}
	cluster.WaitForStableExternalStorage(t, 1, fromNothing)
	isKept()
}

// storedIn is a Change that keeps the data of the cluster in an etcd that k0s does not run.
func storedIn(etcd *framework.Etcd) framework.Change {
	external := fmt.Sprintf(`{endpoints: [%q], etcdPrefix: %s}`, etcd.Endpoint, etcdPrefix)
	return framework.Patch("K0sControlPlane",
		`{spec: {k0sConfigSpec: {k0s: {spec: {storage: {type: etcd, etcd: {externalCluster: `+external+`}}}}}}}`)
}
