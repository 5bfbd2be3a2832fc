// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	etcdHealthy = controlplanev1.EtcdClusterHealthyCondition
	// restoreGracePeriod is how long etcd must be down before a restore starts, unless its data is known to be lost.
	restoreGracePeriod = time.Minute
	// restorePollInterval is needed because Jobs are not watched.
	restorePollInterval = 2 * time.Second
)

// Restore is a request to restore a snapshot. The snapshot is always written to a new volume. In an existing cluster,
// that volume becomes the survivor of a quorum recovery: the other members are stopped first and keep their data.
type Restore struct {
	From controlplanev1.RestoreFromSpec
	// Target is the member that receives the snapshot. It is nil until its volume exists.
	Target *state.Member
}

// RequestedRestore returns the restore that spec.restoreFrom, a K0smotronRestore or a move requests, or nil.
func RequestedRestore(s *state.State) *Restore {
	restore, snapshot := &Restore{}, s.Backup.Restores.Active().Snapshot
	if snapshot == "" && s.IsMoveTarget() {
		snapshot = s.MoveSnapshot()
	}
	switch spec := s.ControlPlane.Spec; {
	case len(conflictingClaims(s)) > 0:
	case s.IsNew() && !s.AnyMember(func(m *state.Member) bool { return m.Volume.HasData() }):
		restore.From = spec.RestoreFrom // Retained volumes take precedence, because they are newer than any snapshot.
	case s.Initialized() && spec.Backup.Name() != "":
		restore.From = controlplanev1.RestoreFromSpec{SnapshotLocation: spec.Backup.SnapshotLocation, Snapshot: snapshot}
	}
	if restore.From.Snapshot == "" || !snapshots.ValidPath(restore.From.Snapshot) {
		return nil
	}
	if targets := s.MembersWhere(restore.isFor); len(targets) > 0 {
		restore.Target = targets[0]
	}
	return restore
}

// ActiveRestore returns the requested restore if it must proceed. It returns nil if the restore is complete or
// unnecessary, or if etcd may only be restarting. A rollback has its own steps; see rollback.go.
func ActiveRestore(s *state.State) *Restore {
	r := RequestedRestore(s)
	if r == nil || s.Rollback().Phase != "" ||
		!s.IsNew() && (r.complete(s) || r.unnecessary(s) || r.Target == nil && !etcdLost(s)) {
		return nil
	}
	return r
}

// isFor reports whether the member's volume is waiting for the snapshot. r may be nil.
func (r *Restore) isFor(m *state.Member) bool {
	return r != nil && m.Volume.State == state.VolumeRestoring && !m.Volume.Deleting &&
		m.Volume.Snapshot == r.From.Snapshot
}

// complete reports whether the member from which etcd recovers contains the snapshot.
func (r *Restore) complete(s *state.State) bool {
	return s.AnyMember(func(m *state.Member) bool {
		return (s.IsSurvivor(m) || s.IsMoveTarget()) && m.LostReason() == "" && m.Volume.RestoredFrom() == r.From.Snapshot
	})
}

// unnecessary reports whether etcd is available. Pod readiness lags by a few seconds, so it is ignored once the restore
// has started to stop members.
func (r *Restore) unnecessary(s *state.State) bool {
	return s.EtcdAvailable() && (r.Target == nil || !s.AnyMember((*state.Member).StoppedForRecovery))
}

// etcdLost reports whether etcd is unavailable and no member may just be restarting.
func etcdLost(s *state.State) bool {
	return !s.EtcdAvailable() && !s.AnyMember(func(m *state.Member) bool {
		since := m.ReadinessChanged()
		return m.Enabled() && m.LostReason() == "" && (since.IsZero() || s.Now.Sub(since) < restoreGracePeriod)
	})
}

// PlanRestore adds the next step of a restore, and cleans up after a completed or canceled one.
func PlanRestore(s *state.State, p *plan.Plan, spec desired.Etcd) {
	requested, active := RequestedRestore(s), ActiveRestore(s)
	rollingBack := s.Rollback().Phase != ""
	if requested != nil && !rollingBack {
		p.Requeue(restorePollInterval)
	}
	switch {
	case planRequests(s, p, requested):
		p.Add(etcdHealthy, plan.ReconcileAgain{})
	case rollingBack:
		planRollback(s, p, spec)
	case checkDue(s):
		planCheck(s, p)
	case active != nil:
		active.planNextStep(s, p, spec)
	case requested == nil && s.IsMoveTarget():
		p.Block(etcdHealthy, controlplanev1.WaitingReason, moveTargetBlocker(s))
	case requested == nil:
	case requested.complete(s):
		finishRequest(s, p, "")
	case requested.unnecessary(s):
		finishRequest(s, p, etcdIsHealthy)
	}
	for _, m := range s.Etcd.Members {
		deleteLingeringJobs(s, p, etcdHealthy, restorePods(s, m),
			m.Volume.State != state.VolumeRestoring || s.Rollback().Target != "")
		if m.Volume.State == state.VolumeRestoring && !active.isFor(m) && !rollingBack {
			deleteCanceledTarget(s, p, m)
		}
	}
}

func (r *Restore) planNextStep(s *state.State, p *plan.Plan, spec desired.Etcd) {
	cause := plan.Because("restoring snapshot " + r.From.Snapshot)
	if r.Target == nil {
		claim := r.newClaim(s, spec)
		claim.Annotations = state.Volume{Snapshot: r.From.Snapshot}.Annotations(state.VolumeRestoring)
		if s.Initialized() &&
			s.Rollback().Phase == "" { // If the claim disappeared, its StatefulSet would create an empty one.
			claim.Finalizers = []string{contract.DataFinalizer}
		}
		p.AddWithEvent(etcdHealthy, cause, plan.Create{Object: claim, Unowned: true})
		return
	}
	volume, name := r.Target.Volume, s.Names().EtcdMember(r.Target.Ordinal)
	// A terminating pod on a partitioned Node may still serve its own data.
	othersRunning := s.AnyMember(func(m *state.Member) bool { return m != r.Target && (m.Enabled() || m.Pod != nil) })
	switch job := s.Backup.RestoreJob; {
	case !s.IsNew() && s.Annotation(controlplanev1.RecoverFromAnnotation) != name:
		p.Add(etcdHealthy, plan.PatchMetadata{
			Object: s.ControlPlane, SetAnnotations: map[string]string{controlplanev1.RecoverFromAnnotation: name},
		})
	case r.succeeded(s):
		next := state.VolumeSurvivor
		if s.IsNew() {
			next = state.VolumeActive
		}
		p.AddWithEvent(
			etcdHealthy,
			restoredEvent(r.From.Snapshot, volume.Claim),
			plan.PatchMetadata{Object: volume.Claim, SetAnnotations: volume.Annotations(next)},
		)
	case deleteInterruptedJob(p, etcdHealthy, r.JobName(s), s.Backup.RestorePods):
	case job != nil && stored.Inputs.Get(job).SettingsHash != r.inputs(s):
		p.Delete(etcdHealthy, job, settingsChanged)
	case retryDue(s, job):
		p.Delete(etcdHealthy, job, retrying)
	case slices.ContainsFunc(restorePods(s, r.Target), steps.Active):
		r.deleteOtherJobs(s, p)
	case job == nil && !othersRunning && bucketSecretsProblem(s) == "":
		p.AddWithEvent(etcdHealthy, cause, plan.Create{Object: r.job(s, spec)})
	}
}

// historyLocation returns where an earlier Cluster from the same manifest would have stored its snapshots, or the zero
// value if newer snapshots do not block the restore.
func historyLocation(s *state.State) controlplanev1.SnapshotLocation {
	spec := s.ControlPlane.Spec
	if !s.IsNew() || spec.RestoreFrom.NewerSnapshots == controlplanev1.NewerSnapshotsIgnore {
		return controlplanev1.SnapshotLocation{}
	}
	return cmp.Or(spec.Backup.SnapshotLocation, spec.RestoreFrom.SnapshotLocation)
}

// JobName returns the name of the restore Job. It requires a Target.
func (r *Restore) JobName(s *state.State) string {
	return s.Names().Restore(r.Target.Volume.Claim.UID, r.From)
}

// deleteCanceledTarget deletes a volume that never received its snapshot.
func deleteCanceledTarget(s *state.State, p *plan.Plan, m *state.Member) {
	cause := "the restore of snapshot " + m.Volume.Snapshot + " was canceled"
	// A pending pod and a deleted claim would wait for each other forever.
	for _, pod := range restorePods(s, m) {
		p.Delete(etcdHealthy, steps.JobOf(&pod), cause)
	}
	if s.Annotation(controlplanev1.RecoverFromAnnotation) == s.Names().EtcdMember(m.Ordinal) {
		p.Add(etcdHealthy, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: controlplanev1.RecoverFromAnnotation})
	}
	// A new cluster that now starts empty reuses the StatefulSet. A restore of another snapshot would wait for it to stop.
	if m.StatefulSet != nil && (!s.IsNew() || ActiveRestore(s) != nil) {
		p.Delete(etcdHealthy, m.StatefulSet, cause)
	}
	p.DeleteVolume(etcdHealthy, m.Volume, cause)
}

// restorePods returns the restore pods that mount the volume of m, which may be nil.
func restorePods(s *state.State, m *state.Member) []corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.Backup.RestorePods), func(pod corev1.Pod) bool {
		return m == nil || m.Volume.Claim == nil || !slices.ContainsFunc(pod.Spec.Volumes, func(volume corev1.Volume) bool {
			return volume.PersistentVolumeClaim != nil && volume.PersistentVolumeClaim.ClaimName == m.Volume.Claim.Name
		})
	})
}

// StartsWithData reports whether a new control plane starts from a snapshot or from volumes that predate it.
func StartsWithData(s *state.State) bool {
	return s.IsNew() && (s.ControlPlane.Spec.RestoreFrom.Snapshot != "" || s.AnyMember(func(m *state.Member) bool {
		claim := m.Volume.Claim
		return m.Volume.RestoredFrom() != "" || claim != nil && claim.CreationTimestamp.Before(&s.ControlPlane.CreationTimestamp)
	}))
}

// WaitingForRecord reports whether the key prefix and CAs of existing data are still unknown. A snapshot must contain a
// cluster, whereas a retained volume may be empty.
func WaitingForRecord(s *state.State) bool {
	record := s.Backup.Record
	return StartsWithData(s) && (record == nil || record.Prefix == "" && s.ControlPlane.Spec.RestoreFrom.Snapshot != "")
}

// RestoredPair returns the key pair that is stored with existing data, or the zero value if it is unknown. required
// reports whether existing data may depend on the pair, in which case it must not be generated.
func RestoredPair(s *state.State, purpose pki.Purpose) (pair pki.Pair, required bool) {
	if s.ControlPlane.Spec.RestoreFrom.Certificates == controlplanev1.RestoreCertificatesGenerate {
		return pki.Pair{}, false
	}
	record := cmp.Or(s.Backup.Record, &snapshots.Record{})
	return record.Pairs[purpose], WaitingForRecord(s) || StartsWithData(s) && record.Prefix != ""
}
