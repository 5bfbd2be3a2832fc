// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

// TestMachinePool scales up a pool after its first join token has expired. It simulates the passage of time by editing
// the recorded expiration.
func TestMachinePool(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 2*time.Minute)
	const pool = "pool-day"
	manifests, err := machines.Manifests(lab.Paths, "testdata/pool")
	require.NoError(t, err)
	cluster := lab.Create(t, "pool", fastStart(), withoutWorkers(), withManifests(manifests))
	waitForNodes(t, pool, 2)
	before, data := tokens(t, cluster.Name), dataOf(t, pool)
	require.Len(t, before, 1, "one token for all machines")

	// After one day, the token has less than a day left and must be rotated.
	lab.Kubectl(t, "patch", "secret", pool+"-token", "--type=merge", "--patch",
		fmt.Sprintf(`{"stringData":{"expiration":%q}}`, time.Now().Add(23*time.Hour).UTC().Format(time.RFC3339)))
	framework.Eventually(t, time.Minute, func() error {
		if dataOf(t, pool) == data {
			return errors.New("the bootstrap data has not been rotated yet")
		}
		return nil
	})
	// One more day later, Kubernetes deletes the first token.
	workload(t, cluster.Name, "--namespace=kube-system", "delete", "secret", before[0])
	lab.Kubectl(t, "patch", "machinepool", pool, "--type=merge", "--patch", `{"spec":{"replicas":3}}`)
	waitForNodes(t, pool, 3)
	require.False(t, slices.Contains(tokens(t, cluster.Name), before[0]), "the expired token must not be recreated")
}

// waitForNodes waits until a MachinePool has count node references.
func waitForNodes(t *testing.T, pool string, count int) {
	t.Helper()
	framework.Eventually(t, 10*time.Minute, func() error {
		nodes := lab.Kubectl(t, "get", "machinepool", pool, "-o", "jsonpath={.status.nodeRefs[*].name}")
		if len(strings.Fields(nodes)) != count {
			return fmt.Errorf("the Nodes of %s are %q, not %d", pool, nodes, count)
		}
		return nil
	})
}

// dataOf returns the current bootstrap data of a pool.
func dataOf(t *testing.T, pool string) string {
	t.Helper()
	return lab.Kubectl(t, "get", "secret", pool, "-o", "jsonpath={.data.value}")
}
