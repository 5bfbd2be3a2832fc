// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
)

// A K0smotronRestore is evaluated once, when it is first observed. It is accepted only during an outage, and it finishes
// when that outage ends for any reason. The identity Secret retains the result, so it cannot apply to a later outage.

const (
	// requestTTL limits the time until a restore starts. After a longer delay, such as a pause of the Cluster, the request
	// may predate the outage.
	requestTTL = 10 * time.Minute

	etcdIsHealthy = "etcd was healthy, and a restore never overwrites a working cluster"
	isStopped     = "the control plane was hibernated or stopped for a move, so its data may be intact"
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
	active := s.Backup.Restores.Active()
	i := slices.IndexFunc(s.Backup.RestoreRequests, func(object controlplanev1.K0smotronRestore) bool {
		return object.Name == active.Name && object.UID == active.UID
	})
	switch {
	case !active.Active():
	case i < 0:
		return "the K0smotronRestore was deleted before the restore finished"
	case current == nil || !s.Initialized():
		return "the control plane no longer had spec.backup or no longer needed the snapshot"
	case s.ScaledToZero() && current.Target == nil:
		return isStopped
	case current.Target == nil && s.Now.Sub(s.Backup.RestoreRequests[i].CreationTimestamp.Time) > requestTTL:
		return "the restore could not start within " + requestTTL.String()
	}
	return ""
}

func evaluateRequest(s *state.State, p *plan.Plan, object *controlplanev1.K0smotronRestore) {
	records, record := s.Backup.Restores, catalog.Restore{
		Name: object.Name, Snapshot: object.Spec.Snapshot, UID: object.UID, Result: controlplanev1.RestoringReason,
	}
	if cause := skipCause(s, object); cause != "" {
		record = record.Skipped(cause)
	} else if previous := records.Active(); previous.Active() {
		records = records.With(previous.Skipped("K0smotronRestore " + object.Name + " replaced it"))
	}
	recordRestore(s, p, records, record)
}

// skipCause explains why a new request must never run, or returns "".
func skipCause(s *state.State, object *controlplanev1.K0smotronRestore) string {
	switch created := object.CreationTimestamp; {
	case !s.Initialized():
		return "the cluster was not initialized; a new cluster is restored with spec.restoreFrom"
	case s.ControlPlane.Spec.Backup.Name() == "":
		return "spec.backup of the control plane did not specify the location of the snapshot"
	case s.ScaledToZero():
		return isStopped
	case s.EtcdAvailable():
		return etcdIsHealthy
	case created.Before(&s.ControlPlane.CreationTimestamp) || s.Now.Sub(created.Time) > requestTTL:
		return "the request was created while the control plane was not being reconciled, possibly before this outage"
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
	record.Result = controlplanev1.RestoredReason
	if cause != "" {
		record = record.Skipped(cause)
	}
	recordRestore(s, p, s.Backup.Restores, record)
}

func recordRestore(s *state.State, p *plan.Plan, records catalog.Restores, record catalog.Restore) {
	var event plan.Event
	switch record.Result {
	case controlplanev1.RestoringReason:
		event = plan.Eventf(plan.RestoreAccepted, "Accepted K0smotronRestore %s: etcd is unavailable", record.Name)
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
