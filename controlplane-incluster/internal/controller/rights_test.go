// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// managersRole is the role that the release installs.
const managersRole = "../../config/rbac/role.yaml"

// TestRights: with the rights of the release, and no others, a control plane comes up, with infrastructure that was handed to
// us, and goes.
func TestRights(t *testing.T) {
	t.Parallel()
	manager := env.WithRole(t, testenv.Role(t, managersRole)).Client
	for name, override := range map[string]func(*controlplanev1.K0smotronControlPlane){
		"Etcd": func(*controlplanev1.K0smotronControlPlane) {},
		"Kine": kine,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, override)
			w.reconciler = newReconciler(manager, w.clock, w.hosted)
			infrastructure := w.infrastructure("k0smotron")
			if name == "Kine" {
				w.dataSource(w.source())
				w.comesUpWithoutEtcd()
			} else {
				w.available()
				w.claim()
			}
			env.Get(t, infrastructure)
			assert.Contains(t, infrastructure.Object, "status", "it is reported as provisioned")
			machine := testenv.Machine(w.namespace, "worker")
			env.Create(t, machine)
			require.NoError(t, env.Client.Delete(t.Context(), w.controlPlane))
			w.reconcile()
			w.is(controlplanev1.DeletingCondition, metav1.ConditionTrue)
			pool := machinePool(w.namespace, "pool", w.cluster.Name)
			env.Create(t, pool)
			require.NoError(t, env.Client.Delete(t.Context(), machine))
			w.reconcile()
			assert.Contains(t, w.is(controlplanev1.DeletingCondition, metav1.ConditionTrue).Message, "MachinePools")
			require.NoError(t, env.Client.Delete(t.Context(), pool))
			w.reconcile()
			w.gone(w.controlPlane)
		})
	}
}

func (w *world) comesUpWithoutEtcd() {
	w.t.Helper()
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	w.runK0s(1)
	w.hosted.up()
	w.reconcile()
	w.reconcile()
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestNoOtherRights: what a control plane provider could be abused for is not among the rights.
func TestNoOtherRights(t *testing.T) {
	t.Parallel()
	testenv.CheckPermissions(t, testenv.Role(t, managersRole))
}

// TestMissingRights: a right that is missing is told, with what could not be done.
func TestMissingRights(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.reconciler = newReconciler(env.WithRole(t, &rbacv1.ClusterRole{}).Client, w.clock, w.hosted)
	_, err := w.tryReconcile()
	require.Error(t, err)
	assert.True(t, apierrors.IsForbidden(err), "%v", err)
}

// TestFailuresAreTold: a call that fails ends in the condition of its part, and heals.
func TestFailuresAreTold(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		kind      string
		condition string
	}{
		"Service":     {kind: "Service", condition: controlplanev1.EndpointReadyCondition},
		"Secret":      {kind: "Secret", condition: controlplanev1.CertificatesAvailableCondition},
		"StatefulSet": {kind: "StatefulSet", condition: controlplanev1.EtcdClusterHealthyCondition},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.reconciler = newReconciler(failing(tc.kind), w.clock, w.hosted)
			_, err := w.tryReconcile()
			require.Error(t, err)
			condition := w.is(tc.condition, metav1.ConditionUnknown)
			assert.Contains(t, condition.Message, "out of order")
			assert.Zero(t, w.controlPlane.Status.ObservedGeneration, "a pass that failed observed nothing")

			w.reconciler = newReconciler(env.Client, w.clock, w.hosted)
			w.step(time.Second)
			w.reconcile()
			w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
			assert.Equal(t, w.controlPlane.Generation, w.controlPlane.Status.ObservedGeneration)
		})
	}
}
