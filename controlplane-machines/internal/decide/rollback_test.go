// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// All Machines are outdated if a revert or a fix also changes another field.
func TestDecide_DeletesMachineOfFailedUpgradeFirst(t *testing.T) {
	t.Parallel()
	previous, err := k0sversion.Parse("v1.35.7")
	require.NoError(t, err)
	next, err := k0sversion.Parse("v1.36.3")
	require.NoError(t, err)
	for name, tc := range map[string]struct {
		desired k0sversion.Version
		hasNode bool
		want    string
	}{
		"Reverted":         {previous, true, "cp-2"},
		"FixedWithoutNode": {next, false, "cp-2"},
		"NoFailure":        {next, true, "cp-1"},
	} {
		s := healthyState(2, withReplicas(1), allOutdated,
			machine("cp-1", func(m *state.Machine) { m.Version = previous }),
			machine("cp-2", func(m *state.Machine) { m.Version, m.RunsKubelet, m.HasNode = next, true, tc.hasNode }))
		s.DesiredVersion = tc.desired
		action := decide.Decide(&s)
		assert.Equal(t, decide.Delete, action.Kind, name)
		assert.Equal(t, tc.want, action.Machine, name)

		marked(&s.Machines[0])
		assert.Equal(t, tc.desired == previous, decide.Decide(&s).Machine == "cp-2", "%s: only a revert needs cp-1", name)
	}
}

// nextMinor is the simulated revision of the next minor version.
const nextMinor = 100

// The revert comes at every point of an upgrade at which a remaining controller runs the old minor version.
func TestSimulation_RevertsMinorUpgrade(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("simulates a revert at every point of four upgrades; run without -short")
	}
	for _, p := range []profile{
		{members: 1, replicas: 1, strategy: controlplanev1.UpdateStrategyRecreate},
		{members: 3, replicas: 3, strategy: controlplanev1.UpdateStrategyRecreate},
		{members: 3, replicas: 3, strategy: controlplanev1.UpdateStrategyRecreateDeleteFirst},
		{members: 3, replicas: 3, strategy: controlplanev1.UpdateStrategyInPlace},
	} {
		mixed := 0
		for _, target := range []revision{{}, {template: 1}} {
			for ticks := 0; ; ticks++ {
				require.Less(t, ticks, 500, "the upgrade does not complete: %+v", p)
				sim := newSimulator(p, decide.Checks(), nil)
				sim.setRevision("version", revision{version: nextMinor})
				for range ticks {
					sim.advance(tick)
					sim.reconcile(reconcileFaults{crash: never})
				}
				if !sim.keepsMinor("v1.36.") {
					break
				}
				if sim.keepsMinor("v1.37.") {
					mixed++
				}
				sim.setRevision("revert", target)
				sim.converge()
				sim.checkFinalState()
				assert.Empty(t, sim.violation, "%+v, reverted to %+v after %d ticks", p, target, ticks)
				assert.False(t, sim.keepsMinor("v1.37."), "%+v after %d ticks", p, ticks)
			}
		}
		assert.NotZero(t, mixed, "no revert with both minor versions: %+v", p)
	}
}

// keepsMinor reports whether a controller runs a minor version and is neither being deleted nor updated.
func (sim *simulator) keepsMinor(prefix string) bool {
	return sim.anyNode(func(n *node) bool {
		return n.isActive() && strings.HasPrefix(n.k0s.running, prefix) &&
			n.machine.Annotations[records.InPlace.Key] == ""
	})
}
