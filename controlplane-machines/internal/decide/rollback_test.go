// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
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
	}
}
