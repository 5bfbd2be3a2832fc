// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/audit"
)

const (
	// resync is how often a manager looks at every object again while a cluster idles.
	resync = "20s"
	// idle is how long that is watched: three times. A kube-controller-manager that has just started misses the first leases of a
	// new Node: after 50 s it takes the Node for lost, once, for some seconds.
	idle = time.Minute
)

// Idles checks that a cluster which is as it should be costs nothing, also when managers look at every object again: nothing
// of it is written, and the managers only watch and keep their leases. No other cluster may need them meanwhile.
func (c Cluster) AssertIdle(t *testing.T, managers ...string) {
	t.Helper()
	arguments := map[string][]string{}
	for _, manager := range managers {
		arguments[manager] = []string{"--sync-period=" + resync}
	}
	c.lab.RestartManagersWithArgs(t, arguments)
	require.NotEmpty(t, c.WaitForNoWrites(t, idle, 4*time.Minute))
	now := time.Now()
	window := audit.Window{From: now.Add(-idle), To: now}
	requests, err := audit.ReadFile(c.lab.Paths.AuditLog(), window)
	require.NoError(t, err)
	for _, manager := range managers {
		own := audit.ByServiceAccountNamespace(manager, requests)
		require.NotEmpty(t, own, "%s does not even renew its lease", manager)
		t.Logf("%s: %d requests in %s: %v", manager, len(own), window.To.Sub(window.From), audit.Count(own))
		assert.Empty(t, audit.UnexpectedWhenIdle(own), "requests of %s", manager)
	}
}
