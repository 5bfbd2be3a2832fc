// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// A K0smotronRestore is evaluated once, when it is first observed. During an outage, it is accepted and finishes when that
// outage ends for any reason. Otherwise it needs a confirmation, and becomes a rollback. The identity Secret retains the
// result, so the request cannot run again.

const (
	// requestTTL limits the time until a restore starts. After a longer delay, such as a pause of the Cluster, the request
	// may predate the outage.
	requestTTL = 10 * time.Minute

	etcdIsHealthy = "etcd was healthy; to roll back a working cluster, set spec.confirmation to the value that " +
		"kubectl create --dry-run=server prints"
	requestDeleted = "the K0smotronRestore was deleted before the restore finished"
	isStopped      = "the control plane was hibernated or stopped for a move, so its data may be intact"
)

// planRequests records at most one canceled, new or imported request, and reports whether it did.
func planRequests(s *state.State, p *plan.Plan, current *Restore) bool {
	if s.IdentitySecret == nil || current != nil && current.complete(s) {
		return false
	}
	records := s.Backup.Restores
	if cause := cancelCause(s, current); cause != "" {
		recordRestore(s, p, records, records.Active().Skipped(cause))
		return true
	}
	for i := range s.Backup.RestoreRequests {
		object := &s.Backup.RestoreRequests[i]
		switch record, known := records.Find(object, object.Spec.Snapshot); {
		case catalog.ResultsFormat().Check(object) != nil: // Reported on the object.
		case !known:
			evaluateRequest(s, p, object)
			return true
		case records.HasRoom() && !slices.Contains(records, record): // The object was restored without the Secret.
			recordRestore(s, p, records, record)
			return true
		}
	}
	return false
}

// cancelCause explains why the active request must not continue, or returns "".
func cancelCause(s *state.State, current *Restore) string {
	switch object := activeRequest(s); {
	case !s.Backup.Restores.Active().Active() || s.Rollback().Phase != "":
	case object == nil:
		return requestDeleted
	case current == nil || !s.Initialized():
		return "the control plane no longer had spec.backup or no longer needed the snapshot"
	case s.ScaledToZero() && current.Target == nil:
		return isStopped
	case current.Target == nil && s.Now.Sub(object.CreationTimestamp.Time) > requestTTL:
		return "the restore could not start within " + requestTTL.String()
	}
	return ""
}

// activeRequest returns the object that was accepted, or nil.
func activeRequest(s *state.State) *controlplanev1.K0smotronRestore {
	active := s.Backup.Restores.Active()
	for i := range s.Backup.RestoreRequests {
		if object := &s.Backup.RestoreRequests[i]; object.Name == active.Name && object.UID == active.UID {
			return object
		}
	}
	return nil
}

func evaluateRequest(s *state.State, p *plan.Plan, object *controlplanev1.K0smotronRestore) {
	records, record := s.Backup.Restores, catalog.Restore{
		Name: object.Name, Snapshot: object.Spec.Snapshot, UID: object.UID, Result: controlplanev1.RestoringReason,
	}
	request := rollbackRequest(s, object)
	if request.CheckConfirmation() == nil {
		record.Confirmations = request.Used + 1
	}
	if cause := cmp.Or(stateBlocker(s, request), requestBlocker(s, request, object.CreationTimestamp)); cause != "" {
		recordRestore(s, p, records, record.Skipped(cause))
		return
	}
	if previous := records.Active(); previous.Active() {
		records = records.With(previous.Skipped("K0smotronRestore " + object.Name + " replaced it"))
	}
	if s.EtcdAvailable() {
		record.Cause, record.Progress = preparing, catalog.Progress{
			Phase: state.PhasePreparing, Since: s.Now.Unix(), Minor: request.Minor(), Source: request.Source,
		}
	}
	recordRestore(s, p, records, record)
}

// stateBlocker explains why the cluster cannot run a new request, or returns "".
func stateBlocker(s *state.State, request rollback.Request) string {
	switch taken := snapshots.LabelOf(request.Snapshot).Minor; {
	case !s.Initialized():
		return "the cluster was not initialized; a new cluster is restored with spec.restoreFrom"
	case s.ControlPlane.Spec.Backup.Name() == "":
		return "spec.backup of the control plane did not specify the location of the snapshot"
	case s.ScaledToZero():
		return isStopped
	case s.Rollback().Phase != "":
		return "K0smotronRestore " + s.Backup.Restores.Active().Name + " is in progress; see its Restored condition"
	case s.EtcdAvailable():
	case request.Confirmation != "":
		return "etcd is unavailable, so the current data cannot be backed up; wait for etcd, or remove " +
			"spec.confirmation if its data is lost"
	case request.Version != "":
		return "etcd is unavailable; restore without spec.version first, and then roll back to that version"
	case taken != 0 && (taken > specMinor(s) || taken < specMinor(s)-1):
		return fmt.Sprintf("the snapshot is from Kubernetes v1.%d, which v1.%d cannot serve; choose another snapshot, or "+
			"create a new Cluster with spec.restoreFrom", taken, specMinor(s))
	}
	return ""
}

// requestBlocker explains why a new request is unconfirmed or outdated, or returns "".
func requestBlocker(s *state.State, request rollback.Request, created metav1.Time) string {
	switch {
	case request.Confirmation != "" && request.CheckConfirmation() != nil:
		return request.CheckConfirmation().Error()
	case s.EtcdAvailable() && request.Confirmation == "":
		return etcdIsHealthy
	case s.EtcdAvailable() && request.CheckVersion() != nil:
		return request.CheckVersion().Error()
	case created.Before(&s.ControlPlane.CreationTimestamp) || s.Now.Sub(created.Time) > requestTTL:
		return "the request was created while the control plane was not being reconciled, and may be outdated"
	}
	return ""
}

// finishRequest ends the current request. cause is empty if the snapshot was restored.
func finishRequest(s *state.State, p *plan.Plan, cause string) {
	if s.IsMoveTarget() {
		// The move annotation is removed first, because on its own it would request another move.
		p.Add(etcdHealthy, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: controlplanev1.MoveAnnotation},
			plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: stored.MovedData.Key})
	}
	record := s.Backup.Restores.Active()
	if !record.Active() || s.IdentitySecret == nil {
		return
	}
	record = restored(s, record)
	if cause != "" {
		record = record.Skipped(cause)
	}
	recordRestore(s, p, s.Backup.Restores, record)
}

func recordRestore(s *state.State, p *plan.Plan, records catalog.Restores, record catalog.Restore) {
	var event plan.Event
	switch record.Result {
	case controlplanev1.RestoringReason:
		if records.Active().Name != record.Name {
			event = plan.Eventf(plan.RestoreAccepted, "Accepted K0smotronRestore %s: %s", record.Name,
				cmp.Or(record.Cause, "etcd is unavailable"))
		}
	case controlplanev1.RestoreFailedReason:
		event = plan.Eventf(plan.RestoreFailed, "K0smotronRestore %s failed: %s", record.Name, record.Cause)
		event.Warning = true
	case controlplanev1.RestoredReason:
		if record.Cause != "" {
			event = plan.Event{Reason: plan.NodesMismatched, Message: record.Cause, Warning: true}
		}
	case controlplanev1.SkippedReason:
		event = plan.Eventf(plan.RestoreSkipped, "Skipped K0smotronRestore %s: %s", record.Name, record.Cause)
	}
	p.AddWithEvent(etcdHealthy, event, storeRestores(s.IdentitySecret, records.With(record)))
}

// KeepRestores copies the recorded restores between the identity Secret and the control plane, so that either can be
// replaced. It must precede the step that releases a deleted identity Secret.
func KeepRestores(s *state.State, p *plan.Plan) {
	if s.IdentitySecret == nil || len(s.Backup.Restores) == 0 {
		return
	}
	condition := backedUp
	if !s.IdentitySecret.DeletionTimestamp.IsZero() {
		condition = plan.Required
	}
	p.Add(condition, storeRestores(s.ControlPlane, s.Backup.Restores), storeRestores(s.IdentitySecret, s.Backup.Restores))
}

func storeRestores(object client.Object, records catalog.Restores) plan.PatchMetadata {
	return plan.PatchMetadata{Object: object, SetAnnotations: map[string]string{
		catalog.ResultAnnotation: catalog.ResultsFormat().Encode(catalog.Results{Restores: records}),
	}}
}
