// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestGauges_ReportSnapshots(t *testing.T) {
	t.Parallel()
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	for _, gauge := range gauges() {
		_, known := gauge.Value(controlPlane)
		assert.False(t, known, gauge.Name)
	}
	taken := controlplanev1.SnapshotStatus{
		Name: "tiger/1.db", Time: metav1.NewTime(testenv.Now), Size: resource.MustParse("1Mi"),
	}
	controlPlane.Status.Backup = controlplanev1.BackupStatus{LastSnapshot: taken, LastVerified: taken}
	for i, want := range []float64{float64(testenv.Now.Unix()), float64(testenv.Now.Unix()), 1 << 20} {
		value, known := gauges()[i].Value(controlPlane)
		assert.True(t, known)
		assert.InDelta(t, want, value, 0)
	}
}
