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
	"github.com/k0smotron/k0smotron/shared/contract"
)

// TestTheFinalizerComesFirst: nothing is made before a deletion is sure to clean it up.
func TestTheFinalizerComesFirst(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	request := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(w.controlPlane)}
	_, err := w.reconciler.Reconcile(t.Context(), request)
	require.NoError(t, err)
	env.Get(t, w.controlPlane)
	assert.Contains(t, w.controlPlane.Finalizers, controlplanev1.ControlPlaneFinalizer)
	secrets := &corev1.SecretList{}
	require.NoError(t, env.Client.List(t.Context(), secrets, client.InNamespace(w.namespace)))
	assert.Empty(t, secrets.Items)

	w.reconcile()
	w.checkSecrets()
}

// TestRecordsComeFirst: a pass that records a member goes no further, and tells what follows from it in the next one.
func TestRecordsComeFirst(t *testing.T) {
	t.Parallel()
	w := newWorld(t, replicas(3))
	var members []string
	for pass := 0; pass < 120 && len(members) < 3; pass++ {
		before, name := w.machines(), w.controlPlane.Annotations[contract.NextMachineAnnotation]
		w.reconcile()
		for _, was := range before {
			is := get(w, was.Name, &clusterv1.Machine{})
			if was.Annotations[contract.WasMemberAnnotation] != is.Annotations[contract.WasMemberAnnotation] {
				members = append(members, was.Name)
				assert.Equal(t, was.Status, is.Status)
				assert.Equal(t, name, w.controlPlane.Annotations[contract.NextMachineAnnotation])
				assert.Len(t, w.machines(), len(before))
			}
		}
		w.between()
	}
	assert.ElementsMatch(t, w.names(), members)
}

// TestTheReportIsLeftNotForLong: a pass that records leaves the status to the one that it starts, but not after a new spec
// or a pause, and not for ever when somebody takes every record away again.
func TestTheReportIsLeftNotForLong(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	w.change(replicas(3))
	w.reconcile()
	require.Contains(t, w.controlPlane.Annotations, contract.NextMachineAnnotation)
	w.is(controlplanev1.ScalingUpCondition, metav1.ConditionTrue)

	w.controlPlane.Status.Replicas = new(int32(9))
	w.told(w.controlPlane)
	told := make([]int32, 4)
	for i := range told {
		w.change(func(c *controlplanev1.K0sControlPlane) { delete(c.Annotations, contract.NextMachineAnnotation) })
		result := w.reconcile()
		if told[i] = *w.controlPlane.Status.Replicas; told[i] == 9 {
			assert.Equal(t, time.Second, result.RequeueAfter, "in case no event comes")
		}
	}
	assert.Equal(t, []int32{9, 9, 9, 1}, told)

	for _, paused := range []bool{true, false} {
		env.Change(t, w.cluster, func() { w.cluster.Spec.Paused = &paused })
		w.reconcile()
	}
	require.Len(t, w.machines(), 2)
	w.is(controlplanev1.PausedCondition, metav1.ConditionFalse)
}
