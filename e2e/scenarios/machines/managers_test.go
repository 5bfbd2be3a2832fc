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

// comesUnderKills: managers that die after each of their actions, from the first object on, make no second machine.
func comesUnderKills(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	if framework.KeepClusters() {
		t.Log("no manager is killed while a cluster comes that may be there from the last run")
		cluster.WaitForAvailable(t, fromNothing)
		return
	}
	cluster.KillAtEveryAction(t, 20*time.Minute, func() error {
		if len(cluster.Controllers(t)) != 1 {
			return errors.New("there is no Machine of the control plane yet")
		}
		return cluster.CheckCondition(t, framework.Condition{
			Kind: "K0sControlPlane", Name: cluster.Name, Type: "Initialized", Status: "True",
		})
	}, framework.MachinesManager, framework.BootstrapManager)
	first := cluster.ControllerNames(t)
	cluster.WaitForAvailable(t, fromNothing)
	cluster.WaitForStable(t, 1, fromNothing)
	assert.Equal(t, first, cluster.ControllerNames(t), "the machine was made once")
}

// goesUnderKills: managers that die after each of their actions leave no orphan.
func goesUnderKills(t *testing.T, cluster framework.Cluster) {
	lab.Kubectl(t, "delete", "cluster", cluster.Name, "--wait=false")
	cluster.KillAtEveryAction(t, 10*time.Minute, func() error {
		if left := lab.Kubectl(t, "get", "cluster", cluster.Name, "--ignore-not-found", "-o", "name"); left != "" {
			return errors.New(left + " is left")
		}
		return nil
	}, framework.MachinesManager, framework.BootstrapManager)
	cluster.WaitForCleanup(t)
}
