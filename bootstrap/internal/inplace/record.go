// SPDX-License-Identifier: Apache-2.0

// Package inplace is the optional Cluster API runtime extension that updates k0s on workers without replacing them.
//
// Cluster API does not authenticate itself to extensions by default, so the [Hooks] never write. The [Reconciler]
// updates the Machines that Cluster API has marked and records the progress in an annotation. Cluster API includes that
// annotation in its next UpdateMachine request.
package inplace

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"

	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// recordAnnotation contains the record of a Machine as JSON.
const recordAnnotation = "k0smotron.io/worker-update"

// phase is empty until the outcome of an attempt is known.
type phase string

const (
	// aborting and finishing are recorded before the Plan and the signal are removed.
	aborting  phase = "Aborting"
	finishing phase = "Finishing"
	done      phase = "Done"
)

// record is the progress of an update. If it is lost, the update continues with new deadlines.
type record struct {
	// Revision identifies the update, so that the result of a previous update is never reported again.
	Revision string `json:"revision"`
	// Release is the digest of the desired release.
	Release string `json:"release,omitempty"`
	Phase   phase  `json:"phase,omitempty"`
	// Diverged is true if the update ended with a later release of the MachineDeployment instead of the Machine's own.
	Diverged bool `json:"diverged,omitempty"`
	// Stage is the last observed stage, and Since is when it was first observed.
	Stage autopilot.Stage `json:"stage,omitempty"`
	Since time.Time       `json:"since,omitzero"`
	// Overdue is true once the missed deadline of Stage has been reported in an Event.
	Overdue bool `json:"overdue,omitempty"`
	// Failure describes the last failed attempt to install Release.
	Failure         string    `json:"failure,omitempty"`
	FailedDownloads uint      `json:"failedDownloads,omitempty"`
	RetryAt         time.Time `json:"retryAt,omitzero"`
	// Message appears in the Updating condition of the Machine.
	Message string `json:"message,omitempty"`
}

// readRecord returns the record of the Machine's current update, which may be empty.
func readRecord(machine *clusterv1.Machine) record {
	revision := machine.Labels[clusterv1.MachineDeploymentUniqueLabel] + "/" + machine.Spec.Version
	var stored record
	if json.Unmarshal([]byte(machine.Annotations[recordAnnotation]), &stored) != nil || stored.Revision != revision {
		return record{Revision: revision}
	}
	return stored
}

// isActive also includes a diverged Machine. If the MachineDeployment returns to that Machine's release, Cluster API
// considers the Machine up to date and does not request an update.
func isActive(machine *clusterv1.Machine) bool {
	progress := readRecord(machine)
	return isUpdating(machine) || machine.DeletionTimestamp.IsZero() && (progress.Diverged || progress.Phase == finishing)
}

// isUpdating reports whether Cluster API is waiting for the update of a k0s worker.
func isUpdating(machine *clusterv1.Machine) bool {
	_, marked := machine.Annotations[clusterv1.UpdateInProgressAnnotation]
	return marked && machine.DeletionTimestamp.IsZero() && machine.Status.NodeRef.IsDefined() &&
		isBootstrapKind(machine.Spec.Bootstrap.ConfigRef, configKind) &&
		slices.Contains(strings.Split(machine.Annotations[runtimev1.PendingHooksAnnotation], ","), "UpdateMachine")
}
