// SPDX-License-Identifier: Apache-2.0

// Package inplace is the optional Cluster API runtime extension that updates k0s on workers without replacing them.
//
// Cluster API does not authenticate itself to extensions by default, so the [Hooks] never write. The [Reconciler]
// updates the Machines that Cluster API has marked and records the progress in an annotation. Cluster API includes that
// annotation in its next UpdateMachine request.
package inplace

import (
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/record"
)

// updateFormat stores the record on the Machine.
var updateFormat = record.Format[updateRecord]{Key: autopilot.ProgressAnnotation, Version: 1}

// phase is empty until the outcome of an attempt is known.
type phase string

const (
	// aborting and finishing are recorded before the Plan and the signal are removed.
	aborting  phase = "Aborting"
	finishing phase = "Finishing"
	done      phase = "Done"
)

// updateRecord is the progress of an update. If it is lost, the update continues with new deadlines.
type updateRecord struct {
	autopilot.Progress

	// Revision identifies the update, so that the result of a previous update is never reported again.
	Revision string `json:"revision"`
	Phase    phase  `json:"phase,omitempty"`
	// Diverged is true if the update ended with a later release of the MachineDeployment instead of the Machine's own.
	Diverged bool `json:"diverged,omitempty"`
	// Overdue is true once the missed deadline of Stage has been reported in an Event.
	Overdue bool `json:"overdue,omitempty"`
	// DownloadFailed is true if an attempt for the target has failed after autopilot responded.
	DownloadFailed bool `json:"downloadFailed,omitempty"`
	// Message appears in the Updating condition of the Machine.
	Message string `json:"message,omitempty"`
}

// readRecord returns the record of the Machine's current update, which may be empty.
func readRecord(machine *clusterv1.Machine) updateRecord {
	revision := machine.Labels[clusterv1.MachineDeploymentUniqueLabel] + "/" + machine.Spec.Version
	stored, err := updateFormat.Read(machine)
	switch {
	case err != nil:
		return updateRecord{Message: err.Error()}
	case stored.Revision != revision:
		return updateRecord{Revision: revision}
	}
	return stored
}

// hasRecord excludes controllers, whose records belong to the control plane provider.
func hasRecord(machine *clusterv1.Machine) bool {
	return machine.Annotations[updateFormat.Key] != "" && isBootstrapKind(machine.Spec.Bootstrap.ConfigRef, configKind)
}

// isActive also includes a diverged Machine. If the MachineDeployment returns to that Machine's release, Cluster API
// considers the Machine up to date and does not request an update. An unreadable record may also own a Plan.
func isActive(machine *clusterv1.Machine) bool {
	progress := readRecord(machine)
	return isUpdating(machine) || machine.DeletionTimestamp.IsZero() &&
		(progress.Diverged || progress.Phase == finishing || updateFormat.Check(machine) != nil)
}

// isUpdating reports whether Cluster API is waiting for the update of a k0s worker.
func isUpdating(machine *clusterv1.Machine) bool {
	_, marked := machine.Annotations[clusterv1.UpdateInProgressAnnotation]
	return marked && machine.DeletionTimestamp.IsZero() && machine.Status.NodeRef.IsDefined() &&
		isBootstrapKind(machine.Spec.Bootstrap.ConfigRef, configKind) &&
		slices.Contains(strings.Split(machine.Annotations[runtimev1.PendingHooksAnnotation], ","), "UpdateMachine")
}
