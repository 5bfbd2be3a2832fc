// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Reasons of the Events on a K0sControlPlane. Events for other Secrets and for the ClusterConfig get their reason from
// the kind and the operation, as in SecretCreated.
const (
	eventMachineCreated         = "MachineCreated"
	eventMachineAdopted         = "MachineAdopted"
	eventIdentityRestored       = "IdentityRestored"
	eventCopyQuarantined        = "CopyQuarantined"
	eventMachineDeleted         = "MachineDeleted"
	eventMachineRemediated      = "MachineRemediated"
	eventMachineReleased        = "MachineReleased"
	eventControllerJoined       = "ControllerJoined"
	eventMemberRemovalRequested = "EtcdMemberRemovalRequested"
	eventMemberEvicted          = "EtcdMemberEvicted"
	eventK0sObjectsDeleted      = "K0sObjectsDeleted"
	eventJoinTokenRevoked       = "JoinTokenRevoked"
	eventKubeconfigCreated      = "KubeconfigCreated"
	eventKubeconfigRenewed      = "KubeconfigRenewed"
	eventUpdateStarted          = "InPlaceUpdateStarted"
	eventUpdateCompleted        = "InPlaceUpdateCompleted"
	eventUpdateCanceled         = "InPlaceUpdateCanceled"
	eventUpdateFailed           = "InPlaceUpdateFailed"
	eventMachineUpdated         = "MachineUpdated"
	eventRestoreProgressed      = "RestoreProgressed"
	eventRestoreAborted         = "RestoreAborted"
	eventSnapshotRestored       = "SnapshotRestored"
)

// emitAction emits the Event and the log line for o.Action. Call it only after the action has changed something.
func (r *Reconciler) emitAction(ctx context.Context, o *observation) {
	action := o.Action
	emit, reason, message := r.Events.Normal, "", action.Message
	switch action.Kind {
	case decide.Create:
		reason = eventMachineCreated
	case decide.Delete:
		reason = eventMachineDeleted
		if action.Remediation.Machine != "" {
			emit, reason = r.Events.Warning, eventMachineRemediated
		}
	case decide.RequestLeave, decide.QueryEtcd:
		reason = eventMemberRemovalRequested
	case decide.Evict:
		emit, reason = r.Events.Warning, eventMemberEvicted
	case decide.RevokeToken:
		reason = eventJoinTokenRevoked
	case decide.RemoveObjects:
		reason = eventK0sObjectsDeleted
	case decide.Release:
		reason, message = eventMachineReleased, message+"; releasing Machine "+action.Machine+" for termination"
	case decide.StartUpdate:
		reason = eventUpdateStarted
	case decide.RemoveSignal, decide.EndUpdate, decide.DeletePlan:
		switch action.Reason {
		case decide.ReasonUpdated:
			reason = eventUpdateCompleted
		case decide.ReasonUpdateFailed:
			emit, reason = r.Events.Warning, eventUpdateFailed
		default:
			reason = eventUpdateCanceled
		}
	case decide.RecordRelease:
		reason = eventMachineUpdated
	case decide.Wait, decide.Nothing, decide.RecordStage:
		return
	}
	emit(ctx, o.ControlPlane, reason, message, "machine", action.Machine, "cause", action.Reason)
}

// emitOnChange returns a copy of applier that calls emitAction after its first effective write. An action that deletes
// several objects, or that a stale cache repeats, therefore emits one Event.
func (r *Reconciler) emitOnChange(applier *apply.Applier, o *observation) *apply.Applier {
	emitted := false
	return applier.WithObserver(func(ctx context.Context, _ apply.Change) {
		if !emitted {
			emitted = true
			r.emitAction(ctx, o)
		}
	})
}

// emitKubeconfig emits an Event if the admin kubeconfig was created or renewed.
func (r *Reconciler) emitKubeconfig(ctx context.Context, o *observation, renewal pki.Renewal) {
	name := contract.KubeconfigName(o.Cluster.Name)
	switch {
	case renewal.Reason == pki.RenewalMissing:
		r.Events.Normal(ctx, o.ControlPlane, eventKubeconfigCreated, "Created the admin kubeconfig in Secret "+name,
			"secret", name)
	case renewal.Due():
		r.Events.Normal(ctx, o.ControlPlane, eventKubeconfigRenewed,
			"Renewed the admin kubeconfig in Secret "+name+": "+renewal.Message, "secret", name)
	}
}
