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

// TestReconcile_ReportsNodeHealth verifies that Node health changes the status. Otherwise Cluster API would not
// refresh the Cluster's ControlPlaneMachinesReady condition until its next resync.
func TestReconcile_ReportsNodeHealth(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	for _, status := range []metav1.ConditionStatus{
		metav1.ConditionUnknown, metav1.ConditionTrue, metav1.ConditionFalse, metav1.ConditionTrue,
	} {
		machine := f.machines()[0]
		meta.SetStatusCondition(&machine.Status.Conditions,
			metav1.Condition{Type: clusterv1.MachineNodeHealthyCondition, Status: status, Reason: "Simulated"})
		require.NoError(t, env.Client.Status().Update(t.Context(), &machine))
		f.step()
		want := ""
		if status != metav1.ConditionTrue {
			want = "* Machine " + machine.Name + ": k0s is healthy, but the Node is not; see the NodeHealthy condition"
		}
		assert.Equal(t, want, f.requireCondition(controlplanev1.MachinesReadyCondition, metav1.ConditionTrue).Message)
	}
}
