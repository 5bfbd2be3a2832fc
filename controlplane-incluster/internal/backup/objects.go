// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"strings"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// ReportRestore sets the status of target. It returns the value for [catalog.ResultAnnotation], or "".
func ReportRestore(target *controlplanev1.K0smotronRestore, b *runs.State, restores catalog.Restores) string {
	if err := catalog.ResultsFormat().Check(target); err != nil {
		conditions.Set(target, controlplanev1.RestoredCondition, runs.Unreadable(err))
		return ""
	}
	record, known := restores.Find(target, target.Spec.Snapshot)
	result := conditions.True(controlplanev1.RestoredReason, record.Cause)
	target.Status.UndoSnapshot = record.Undo
	switch {
	case !known:
		cause := b.Inactive
		if b.ControlPlane != nil && b.ControlPlane.Settings.Name() == "" {
			cause = b.ControlPlane.Blocker
		}
		conditions.Set(target, controlplanev1.RestoredCondition,
			conditions.Unknown(controlplanev1.WaitingReason, strings.TrimSuffix("Waiting for the control plane: "+cause, ": ")))
		return ""
	case isUnchecked(record) && record.Undo != "":
		result = conditions.Unknown(controlplanev1.RestoringReason, "The data is restored; waiting for the API server")
	case record.Active() && record.Progress.Phase != "":
		result = conditions.Unknown(controlplanev1.RestoringReason, "The rollback is "+record.Cause)
	case record.Result == controlplanev1.RestoreFailedReason:
		result = conditions.False(record.Result, "The rollback did not change the cluster's data: "+record.Cause+
			". To try again, create a K0smotronRestore with another name and a new confirmation")
	case record.Active():
		result = conditions.Unknown(controlplanev1.RestoringReason,
			"Accepted; the EtcdClusterHealthy condition of the control plane reports progress and errors")
	case record.Result != controlplanev1.RestoredReason:
		result = conditions.False(controlplanev1.SkippedReason, "This request will never run: "+record.Cause+
			". To try again, create a K0smotronRestore with another name")
	}
	conditions.Set(target, controlplanev1.RestoredCondition, result)
	return catalog.ResultsFormat().Encode(catalog.Results{Restores: catalog.Restores{record}})
}
