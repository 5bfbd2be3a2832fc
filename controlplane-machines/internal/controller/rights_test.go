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

// managersRole is the role that the release installs.
const managersRole = "../../config/rbac/role.yaml"

// TestRights: with the rights of the release, and no others, a control plane comes up, changes, and goes.
func TestRights(t *testing.T) {
	t.Parallel()
	w := newWorld(t, replicas(3))
	env.Create(t, testenv.InfraMachineTemplate(w.namespace, "large", map[string]any{"size": "l"}))
	w.reconciler = w.newReconciler(env.WithRole(t, testenv.Role(t, managersRole)).Client)
	w.settled()
	w.change(otherTemplate)
	w.settled()
	w.change(replicas(1))
	w.settled()
	worker := testenv.Machine(w.namespace, "worker")
	env.Create(t, worker)
	require.NoError(t, env.Client.Delete(t.Context(), w.controlPlane))
	w.step()
	require.NoError(t, env.Client.Delete(t.Context(), worker))
	w.endsNow()
}

// TestNoOtherRights: what a control plane provider could be abused for is not among the rights.
func TestNoOtherRights(t *testing.T) {
	t.Parallel()
	testenv.CheckPermissions(t, testenv.Role(t, managersRole), "configmaps")
}

// TestMissingRights: a right that is missing is told, with what could not be done.
func TestMissingRights(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.reconciler = w.newReconciler(env.WithRole(t, &rbacv1.ClusterRole{}).Client)
	_, err := w.tryReconcile()
	require.Error(t, err)
	assert.True(t, apierrors.IsForbidden(err), "%v", err)
	assert.Empty(t, w.machines())
}
