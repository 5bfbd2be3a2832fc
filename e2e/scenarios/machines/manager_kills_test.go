// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// createWithManagerKills kills the managers after each action during cluster creation. Only one controller may be created.
func createWithManagerKills(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	if framework.KeepClusters() {
		t.Log("not killing managers, because the cluster may exist from a previous run")
		cluster.WaitForAvailable(t, creationTimeout)
		return
	}
	cluster.KillAtEveryAction(t, 20*time.Minute, func() error {
		if len(cluster.Controllers(t)) != 1 {
			return errors.New("waiting for exactly one control plane Machine")
		}
		return cluster.CheckCondition(t, framework.Condition{
			Kind: "K0sControlPlane", Name: cluster.Name, Type: "Initialized", Status: "True",
		})
	}, framework.MachinesManager, framework.BootstrapManager)
	first := cluster.ControllerNames(t)
	cluster.WaitForAvailable(t, creationTimeout)
	cluster.WaitForStable(t, 1, creationTimeout)
	assert.Equal(t, first, cluster.ControllerNames(t), "the first Machine must not be replaced")
}

// deleteWithManagerKills kills the managers after each action during cluster deletion. No object may be orphaned.
func deleteWithManagerKills(t *testing.T, cluster framework.Cluster) {
	lab.Kubectl(t, "delete", "cluster", cluster.Name, "--wait=false")
	cluster.KillAtEveryAction(t, 10*time.Minute, func() error {
		if left := lab.Kubectl(t, "get", "cluster", cluster.Name, "--ignore-not-found", "-o", "name"); left != "" {
			return errors.New(left + " still exists")
		}
		return nil
	}, framework.MachinesManager, framework.BootstrapManager)
	cluster.WaitForCleanup(t)
}
