// SPDX-License-Identifier: Apache-2.0

package app

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/expiry"
)

// gauges returns the snapshot metrics of a control plane.
func gauges() []expiry.Gauge {
	timestamp := func(selectSnapshot func(controlplanev1.BackupStatus) controlplanev1.SnapshotStatus) func(expiry.ControlPlane) (float64, bool) {
		return func(c expiry.ControlPlane) (float64, bool) {
			return expiry.Timestamp(selectSnapshot(backupOf(c)).Time.Time)
		}
	}
	return []expiry.Gauge{
		{
			Name: "k0smotron_controlplane_last_snapshot_timestamp_seconds", Help: "Unix time of the latest snapshot.",
			Value: timestamp(func(b controlplanev1.BackupStatus) controlplanev1.SnapshotStatus { return b.LastSnapshot }),
		},
		{
			Name:  "k0smotron_controlplane_last_verified_snapshot_timestamp_seconds",
			Help:  "Unix time of the latest snapshot that was verified by a test restore.",
			Value: timestamp(func(b controlplanev1.BackupStatus) controlplanev1.SnapshotStatus { return b.LastVerified }),
		},
		{
			Name: "k0smotron_controlplane_last_snapshot_size_bytes", Help: "Size of the latest snapshot in bytes.",
			Value: func(c expiry.ControlPlane) (float64, bool) {
				last := backupOf(c).LastSnapshot
				return last.Size.AsApproximateFloat64(), last.Name != ""
			},
		},
	}
}

func backupOf(controlPlane expiry.ControlPlane) controlplanev1.BackupStatus {
	hosted, ok := controlPlane.(*controlplanev1.K0smotronControlPlane)
	if !ok {
		return controlplanev1.BackupStatus{}
	}
	return hosted.Status.Backup
}
