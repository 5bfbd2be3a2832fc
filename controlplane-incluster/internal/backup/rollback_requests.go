// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"slices"
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	preparing = "restoring the snapshot to a new volume"
	// checkTimeout limits the attempts to list the Nodes of a responding API server after a restore.
	checkTimeout = 5 * time.Minute
)

func rollbackRequest(s *state.State, object *controlplanev1.K0smotronRestore) rollback.Request {
	return rollback.Request{
		Snapshot: object.Spec.Snapshot, Version: object.Spec.Version, Confirmation: object.Spec.Confirmation,
		Cluster: s.Cluster.UID, Source: s.OldestClaim(), Used: s.Backup.Restores.Confirmations(),
		Running: s.RunningMinor(), Workers: s.Backup.Workers,
	}
}

// PreviewRestore describes what a new request would do. s needs no probe result.
func PreviewRestore(s *state.State, object *controlplanev1.K0smotronRestore) []string {
	const skipped = "This request would be skipped: "
	if _, known := s.Backup.Restores.Find(object, object.Spec.Snapshot); known {
		return []string{skipped + "its name and snapshot were already used; choose another name"}
	}
	request := rollbackRequest(s, object)
	if cause := stateBlocker(s, request); cause != "" {
		return []string{skipped + cause}
	}
	if s.EtcdAvailable() {
		effects := []string{"Takes a backup first, and then restarts the API server and etcd with a short " +
			"outage. The backup misses the writes that are made while it is being verified"}
		if request.Minor() == request.Running && specMinor(s) != request.Running {
			effects = append(effects, "Waits until you revert the pending change of spec.version in the control plane")
		}
		return request.Warnings(s.Now, effects...)
	}
	request.Running, request.Confirmation = specMinor(s), request.ExpectedConfirmation()
	return request.Warnings(s.Now, "etcd is unavailable, so no backup is taken and no confirmation is required")
}

// NeedsWorkers reports whether the next decision depends on the cluster's Machines and Nodes.
func NeedsWorkers(s *state.State) bool {
	changesVersion := slices.ContainsFunc(s.Backup.RestoreRequests, func(object controlplanev1.K0smotronRestore) bool {
		_, known := s.Backup.Restores.Find(&object, object.Spec.Snapshot)
		return !known && object.Spec.Version != ""
	})
	return changesVersion || checkDue(s) || backupBeforeRollback(s).Verified() && s.Rollback().Minor < s.RunningMinor()
}

func workersProblem(s *state.State) string {
	return limits.Line(conditions.Stable(s.Backup.WorkersErr.Error()))
}

// restored returns the record of a request whose snapshot has become the cluster's data.
func restored(s *state.State, record catalog.Restore) catalog.Restore {
	record.Result, record.Cause = controlplanev1.RestoredReason, ""
	record.Progress = catalog.Progress{Phase: state.PhaseChecking, Since: s.Now.Unix()}
	return record
}

func isUnchecked(record catalog.Restore) bool { return record.Progress.Phase == state.PhaseChecking }

func checkDue(s *state.State) bool {
	return slices.ContainsFunc(s.Backup.Restores, isUnchecked) && !s.Backup.Restores.Active().Active() &&
		s.IdentitySecret != nil && s.K0s.Ready() && s.Probe.OK() && s.EtcdAvailable()
}

// planCheck reports the Machines and Nodes that do not match. Repairing them would stop pods, so the user decides.
func planCheck(s *state.State, p *plan.Plan) {
	record := s.Backup.Restores[slices.IndexFunc(s.Backup.Restores, isUnchecked)]
	switch {
	case s.Backup.WorkersErr == nil:
		record.Cause = s.Backup.Workers.Mismatches()
	case phaseAge(s, record) < checkTimeout:
		p.Requeue(rollbackPollInterval)
		return
	default:
		record.Cause = "Cannot compare the Machines with the restored Nodes: " + workersProblem(s)
	}
	record.Progress = catalog.Progress{}
	recordRestore(s, p, s.Backup.Restores, record)
}
