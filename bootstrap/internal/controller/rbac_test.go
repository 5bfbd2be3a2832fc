// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// The test exercises the lock, token and data lifecycle with only the permissions of the released ClusterRole.
func TestRBAC_IsSufficient(t *testing.T) {
	t.Parallel()
	role := testenv.Role(t, "../../config/rbac/role.yaml")
	testenv.CheckPermissions(t, role)
	first := newServerFixture(t, state.Controller)
	manager := env.WithRole(t, role).Client
	first.useClients(manager, manager)
	first.setUpFirst()
	first.settle()
	assert.True(t, first.isReady())
	orphan := first.lock()
	orphan.OwnerReferences = nil
	require.NoError(t, env.Client.Update(t.Context(), orphan))
	first.settle()
	assert.NotEmpty(t, first.lock().OwnerReferences)
	require.NoError(t, env.Client.Delete(t.Context(), first.machine(name)))
	first.createController(other)
	first.settleOther()
	assert.Equal(t, other, first.lock().Data["machine"])

	joining := newServerFixture(t, state.Controller)
	joining.useClients(manager, manager)
	joining.setUpJoining()
	joining.settle()
	assert.True(t, joining.isReady())
	joining.changeMachine(name, healthy)
	joining.settle()
	assert.Empty(t, joining.tokens())
	assert.NotEmpty(t, testenv.Events(t, env.Client, joining.config()))
}
