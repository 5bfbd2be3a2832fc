// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
)

// A Node that comes later than k0s, or fails alone, changes the status of the control plane. Nothing else has Cluster API look at
// the Cluster, whose ControlPlaneMachinesReady would stay as it is until the next resync.
func TestTheHealthOfANodeIsTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	for _, status := range []metav1.ConditionStatus{
		metav1.ConditionUnknown, metav1.ConditionTrue, metav1.ConditionFalse, metav1.ConditionTrue,
	} {
		machine := w.machines()[0]
		meta.SetStatusCondition(&machine.Status.Conditions,
			metav1.Condition{Type: clusterv1.MachineNodeHealthyCondition, Status: status, Reason: "Played"})
		require.NoError(t, env.Client.Status().Update(t.Context(), &machine))
		w.step()
		want := ""
		if status != metav1.ConditionTrue {
			want = "* Machine " + machine.Name + ": k0s works, but it has no healthy Node: see its NodeHealthy"
		}
		assert.Equal(t, want, w.is(controlplanev1.MachinesReadyCondition, metav1.ConditionTrue).Message)
	}
}
