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
	// idleSyncPeriod is the managers' --sync-period during AssertIdle.
	idleSyncPeriod = "20s"
	// idleWindow covers three resyncs. It must also exceed 50 s: a newly started kube-controller-manager misses the first
	// Lease renewals of a new Node and briefly marks the Node unreachable after that time.
	idleWindow = time.Minute
)

// AssertIdle asserts that a healthy cluster causes no API load, even across resyncs: none of its objects change, and the
// managers only watch and renew their Leases. Emitting an Event fails the check. No other cluster may be changing.
func (c Cluster) AssertIdle(t *testing.T, managers ...string) {
	t.Helper()
	arguments := map[string][]string{}
	for _, manager := range managers {
		arguments[manager] = []string{"--sync-period=" + idleSyncPeriod}
	}
	c.lab.RestartManagersWithArgs(t, arguments)
	require.NotEmpty(t, c.WaitForNoWrites(t, idleWindow, 4*time.Minute))
	now := time.Now()
	window := audit.Window{From: now.Add(-idleWindow), To: now}
	requests, err := audit.ReadFile(c.lab.Paths.AuditLog(), window)
	require.NoError(t, err)
	for _, manager := range managers {
		own := audit.ByServiceAccountNamespace(manager, requests)
		require.NotEmpty(t, own, "the audit log has no requests from %s, not even Lease renewals", manager)
		t.Logf("%s: %d requests in %s: %v", manager, len(own), window.To.Sub(window.From), audit.Count(own))
		assert.Empty(t, audit.UnexpectedWhenIdle(own), "unexpected requests from idle manager %s", manager)
	}
}
