// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// managerRole is the ClusterRole that the release installs.
const managerRole = "../../config/rbac/role.yaml"

func TestRBAC_SufficientForLifecycle(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3))
	env.Create(t, testenv.InfraMachineTemplate(f.namespace, "large", map[string]any{"size": "l"}))
	f.reconciler = f.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
	f.settled()
	f.change(otherTemplate)
	f.settled()
	f.change(replicas(1))
	f.settled()
	worker := testenv.Machine(f.namespace, "worker")
	env.Create(t, worker)
	f.deleteCluster()
	f.step()
	require.NoError(t, env.Client.Delete(t.Context(), worker))
	f.finishDeletion()
}

func TestRBAC_GrantsNoDangerousPermissions(t *testing.T) {
	t.Parallel()
	testenv.CheckPermissions(t, testenv.Role(t, managerRole))
}

func TestRBAC_MissingPermissionReturnsError(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconciler = f.newReconciler(env.WithRole(t, &rbacv1.ClusterRole{}).Client)
	_, err := f.tryReconcile()
	require.Error(t, err)
	assert.True(t, apierrors.IsForbidden(err), "%v", err)
	assert.Empty(t, f.machines())
}
