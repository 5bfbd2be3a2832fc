// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
)

func TestReconcile_AddsFinalizerFirst(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	request := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(f.controlPlane)}
	_, err := f.reconciler.Reconcile(t.Context(), request)
	require.NoError(t, err)
	env.Get(t, f.controlPlane)
	assert.Contains(t, f.controlPlane.Finalizers, controlplanev1.ControlPlaneFinalizer)
	secrets := &corev1.SecretList{}
	require.NoError(t, env.Client.List(t.Context(), secrets, client.InNamespace(f.namespace)))
	assert.Empty(t, secrets.Items)

	f.reconcile()
	f.checkSecrets()
}

func TestReconcile_StopsAfterRecordingMembership(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3))
	var members []string
	for i := 0; i < 120 && len(members) < 3; i++ {
		before, name := f.machines(), records.ControlPlane.Get(f.controlPlane).NextMachine
		f.reconcile()
		for _, old := range before {
			current := get(f, old.Name, &clusterv1.Machine{})
			if records.Machine.Get(&old).Membership != records.Machine.Get(current).Membership {
				members = append(members, old.Name)
				assert.Equal(t, old.Status, current.Status)
				assert.Equal(t, name, records.ControlPlane.Get(f.controlPlane).NextMachine)
				assert.Len(t, f.machines(), len(before))
			}
		}
		f.advance()
	}
	assert.ElementsMatch(t, f.names(), members)
}

func TestReconcile_LimitsSkippedStatusUpdates(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.change(replicas(3))
	f.reconcile()
	require.Contains(t, f.controlPlane.Annotations, records.ControlPlane.Key)
	f.requireCondition(controlplanev1.ScalingUpCondition, metav1.ConditionTrue)

	f.controlPlane.Status.Replicas = new(int32(9))
	f.updateStatus(f.controlPlane)
	reported := make([]int32, 4)
	for i := range reported {
		f.change(func(c *controlplanev1.K0sControlPlane) { delete(c.Annotations, records.ControlPlane.Key) })
		result := f.reconcile()
		if reported[i] = *f.controlPlane.Status.Replicas; reported[i] == 9 {
			assert.Equal(t, time.Second, result.RequeueAfter, "a skipped update requeues in case no watch event follows")
		}
	}
	assert.Equal(t, []int32{9, 9, 9, 1}, reported)

	for _, paused := range []bool{true, false} {
		env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = &paused })
		f.reconcile()
	}
	require.Len(t, f.machines(), 2)
	f.requireCondition(controlplanev1.PausedCondition, metav1.ConditionFalse)
}
