// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// managerRole is the ClusterRole that a release installs.
const managerRole = "../../config/rbac/role.yaml"

func TestRBAC_CoversLifecycle(t *testing.T) {
	t.Parallel()
	manager := env.WithRole(t, testenv.Role(t, managerRole)).Client
	for name, override := range map[string]func(*controlplanev1.K0smotronControlPlane){
		"Etcd": func(*controlplanev1.K0smotronControlPlane) {},
		"Kine": kine,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, override)
			f.reconciler = newReconciler(manager, f.clock, f.workload)
			f.reconciler.Events = events.NewRecorder(manager, fieldOwner)
			infrastructure := f.infrastructure("k0smotron")
			if name == "Kine" {
				f.dataSource(f.databaseURL())
				f.bringUpWithoutEtcd()
			} else {
				f.available()
				f.createClaim()
			}
			env.Get(t, infrastructure)
			assert.Contains(t, infrastructure.Object, "status", "the InfraCluster must be marked as provisioned")
			machine := testenv.Machine(f.namespace, "worker")
			env.Create(t, machine)
			f.deleteCluster()
			f.reconcile()
			f.condition(controlplanev1.DeletingCondition, metav1.ConditionTrue)
			pool := machinePool(f.namespace, "pool", f.cluster.Name)
			env.Create(t, pool)
			require.NoError(t, env.Client.Delete(t.Context(), machine))
			f.reconcile()
			assert.Contains(t, f.condition(controlplanev1.DeletingCondition, metav1.ConditionTrue).Message, "MachinePools")
			require.NoError(t, env.Client.Delete(t.Context(), pool))
			f.reconcile()
			f.assertDeleted(f.controlPlane)
			assert.NotEmpty(t, testenv.Events(t, env.Client, f.controlPlane))
		})
	}
}

func (f *fixture) bringUpWithoutEtcd() {
	f.t.Helper()
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	f.runK0s(1)
	f.workload.up()
	f.reconcile()
	f.reconcile()
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestRBAC_HasNoDangerousPermissions(t *testing.T) {
	t.Parallel()
	testenv.CheckPermissions(t, testenv.Role(t, managerRole))
	for _, rule := range testenv.Role(t, managerRole).Rules {
		if slices.Contains(rule.Resources, "pods") {
			assert.ElementsMatch(t, []string{"get", "list", "watch"}, rule.Verbs, "pods must be read-only")
		}
	}
}

func TestRBAC_ReturnsForbiddenError(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconciler = newReconciler(env.WithRole(t, &rbacv1.ClusterRole{}).Client, f.clock, f.workload)
	_, err := f.tryReconcile()
	require.Error(t, err)
	assert.True(t, apierrors.IsForbidden(err), "%v", err)
}

func TestStatus_ReportsFailedWrite(t *testing.T) {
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
			f := newFixture(t)
			f.reconciler = newReconciler(failing(tc.kind), f.clock, f.workload)
			_, err := f.tryReconcile()
			require.Error(t, err)
			condition := f.condition(tc.condition, metav1.ConditionUnknown)
			assert.Contains(t, condition.Message, "injected failure")
			assert.Zero(t, f.controlPlane.Status.ObservedGeneration, "a failed reconcile must not set observedGeneration")

			f.reconciler = newReconciler(env.Client, f.clock, f.workload)
			f.step(time.Second)
			f.reconcile()
			f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
			assert.Equal(t, f.controlPlane.Generation, f.controlPlane.Status.ObservedGeneration)
		})
	}
}
