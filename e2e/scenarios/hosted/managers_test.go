// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// TestManagerCrashes kills the managers after every write while a ClusterClass-based cluster is created and deleted. This
// must not leave orphaned objects or create a second token or CA.
func TestManagerCrashes(t *testing.T) {
	managers := []string{framework.ControlPlaneManager, framework.BootstrapManager}
	cluster := lab.CreateFromClass(t, "die")
	first := map[string]string{}
	cluster.KillAtEveryAction(t, 15*time.Minute, func() error {
		for suffix, authority := range authorities(t, cluster.Name) {
			assert.Equal(t, authority, cmp.Or(first[suffix], authority), "secret %s%s", cluster.Name, suffix)
			first[suffix] = authority
		}
		machines := cluster.List(t, "Machine")
		if len(machines) != 1 {
			return errors.New("there is no Machine yet")
		}
		return cluster.CheckCondition(t, framework.Condition{
			Kind: "Machine", Name: machines[0].GetName(), Type: "NodeReady", Status: "True",
		})
	}, managers...)
	cluster.WaitForAvailable(t, 5*time.Minute)
	assert.Len(t, first, 4)
	assert.Equal(t, first, authorities(t, cluster.Name))
	assert.Len(t, cluster.List(t, controlPlane), 1)
	assert.Len(t, cluster.List(t, "Machine"), 1)
	assertNoToken(t, cluster.Name)

	lab.Kubectl(t, "delete", "cluster", cluster.Name, "--wait=false")
	cluster.KillAtEveryAction(t, 10*time.Minute, func() error {
		if left := lab.Kubectl(t, "get", "cluster", cluster.Name, "--ignore-not-found", "-o", "name"); left != "" {
			return errors.New(left + " is left")
		}
		return nil
	}, managers...)
	// The ClusterClass has the same name as the cluster. Deleting it also deletes its templates.
	lab.Kubectl(t, "delete", "clusterclass", cluster.Name)
	cluster.WaitForCleanup(t)
}
