// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/record"
)

func TestReconcile_ReportsNewerRecords(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	machine := &f.machines()[0]
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Replicas = new(int32(5)) })
	for key, object := range map[string]client.Object{
		records.Machine.Key: machine, records.InPlace.Key: machine,
		records.ControlPlane.Key: f.controlPlane.DeepCopy(), clusterconfig.Record.Key: f.controlPlane.DeepCopy(),
	} {
		stored := object.GetAnnotations()[key]
		env.Change(t, object, func() { object.GetAnnotations()[key] = `{"v":2}` })
		for range 3 {
			f.reconcile()
		}
		available := f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
		assert.Equal(t, record.UnreadableReason, available.Reason)
		assert.Contains(t, available.Message, key)
		assert.Len(t, f.names(), 1)
		env.Change(t, object, func() { object.GetAnnotations()[key] = stored })
	}
}
