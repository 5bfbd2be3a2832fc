// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// phaseTimeout ends a stuck rollback, which would otherwise discard data when the user no longer expects it.
	phaseTimeout = 2 * time.Hour
	// stopTimeout also limits the outage, and the writes that the backup misses if the manager is interrupted.
	stopTimeout          = 10 * time.Minute
	rollbackPollInterval = 10 * time.Second
)

// rollbackPlanner advances a confirmed request through the phases that start with [state.PhasePreparing].
type rollbackPlanner struct {
	*state.State

	p    *plan.Plan
	spec desired.Etcd
	// record is stored if a step changes it.
	record catalog.Restore
}

func planRollback(s *state.State, p *plan.Plan, spec desired.Etcd) {
	r := &rollbackPlanner{State: s, p: p, spec: spec, record: s.Backup.Restores.Active()}
	p.Requeue(rollbackPollInterval)
	if s.IdentitySecret == nil {
		return
	}
	if r.advance(); r.record != s.Backup.Restores.Active() {
		recordRestore(s, p, s.Backup.Restores, r.record)
		p.Add(etcdHealthy, plan.ReconcileAgain{})
	}
}

func (r *rollbackPlanner) advance() {
	switch phase := r.record.Progress.Phase; {
	case r.RollbackSwitched():
		r.finish()
	case r.lostVolume() != "":
		r.fail(r.lostVolume())
	case phase == state.PhaseSwitching:
		r.switchVolumes()
	case r.cancelCause() != "":
		r.record = r.record.Skipped(r.cancelCause())
	case phaseAge(r.State, r.record) > r.timeout():
		r.fail(fmt.Sprintf("it timed out after %s while %s", r.timeout(), r.record.Cause))
	case phase == state.PhasePreparing:
		r.prepare(RequestedRestore(r.State))
	case !r.Backup.Restores.PermitsVersion(r.ControlPlane.Spec.Version):
		r.enter(state.PhaseWaitingForVersion,
			fmt.Sprintf("waiting for you to set spec.version of the control plane to a v1.%d release", r.Rollback().Minor))
	case r.p.RollbackSpecErr != nil:
		r.enter(state.PhaseWaitingForVersion,
			withProblem("waiting for a valid control plane", limits.Line(r.p.RollbackSpecErr.Error())))
	case phase != state.PhaseStopping:
		r.backUp()
	case r.stopped():
		r.enter(state.PhaseSwitching, "switching to the restored data")
	}
}

func phaseAge(s *state.State, record catalog.Restore) time.Duration {
	return s.Now.Sub(time.Unix(record.Progress.Since, 0))
}

func (r *rollbackPlanner) timeout() time.Duration {
	if r.StoppedForRollback() {
		return stopTimeout
	}
	return phaseTimeout
}

// enter starts or continues a phase.
func (r *rollbackPlanner) enter(phase, activity string) {
	if r.record.Cause = activity; r.record.Progress.Phase != phase {
		r.record.Progress.Phase, r.record.Progress.Since = phase, r.Now.Unix()
	}
}

func (r *rollbackPlanner) fail(cause string) {
	r.record = r.record.Skipped(cause)
	r.record.Result = controlplanev1.RestoreFailedReason
}

// lostVolume also detects a record that a backup tool has reverted after the rollback.
func (r *rollbackPlanner) lostVolume() string {
	progress := r.record.Progress
	switch {
	case progress.Phase != state.PhasePreparing && !isRestoring(r.MemberWithClaim(progress.Target)):
		return "the PersistentVolumeClaim with the restored data was deleted"
	case progress.Phase != state.PhaseSwitching && r.MemberWithClaim(progress.Source).Volume.State != state.VolumeActive:
		return "an etcd volume was replaced after the request was confirmed"
	}
	return ""
}

func (r *rollbackPlanner) cancelCause() string {
	switch {
	case activeRequest(r.State) == nil:
		return requestDeleted
	case r.ScaledToZero():
		return isStopped
	case RequestedRestore(r.State) == nil:
		return "the control plane no longer had spec.backup"
	}
	return ""
}

// prepare does not repeat a failed Job, because the user is waiting for the result and the cluster works.
func (r *rollbackPlanner) prepare(restore *Restore) {
	s, job := r.State, r.Backup.RestoreJob
	r.p.Requeue(restorePollInterval)
	switch {
	case bucketSecretsProblem(s) != "":
		r.fail(bucketSecretsProblem(s))
	case restore.Target == nil:
		restore.planNextStep(s, r.p, r.spec)
	case restore.succeeded(s):
		r.record.Progress.Target = restore.Target.Volume.Claim.UID
		r.enter(state.PhaseWaitingForVersion, "checking the version")
	case restore.failed(s):
		r.fail(cmp.Or(restore.problem(s), "the restore Job failed or timed out"))
	case deleteInterruptedJob(r.p, etcdHealthy, restore.JobName(s), s.Backup.RestorePods):
	case job != nil && stored.Inputs.Get(job).SettingsHash != restore.inputs(s):
		r.p.Delete(etcdHealthy, job, settingsChanged)
	case job != nil || slices.ContainsFunc(restorePods(s, restore.Target), steps.Active):
		restore.deleteOtherJobs(s, r.p)
		r.record.Cause = withProblem(preparing, restore.problem(s))
	default:
		job = restore.job(s, r.spec)
		job.Spec.BackoffLimit = new(int32(0))
		r.p.AddWithEvent(etcdHealthy, plan.Because("checking snapshot "+r.record.Snapshot), plan.Create{Object: job})
	}
}

func withProblem(activity, problem string) string {
	if problem == "" {
		return activity
	}
	return activity + ": " + problem
}

func (r *rollbackPlanner) backUp() {
	c, attempt := &r.Backup.Catalog, backupBeforeRollback(r.State)
	request := rollbackRequest(r.State, activeRequest(r.State))
	request.Version = r.ControlPlane.Spec.Version
	switch {
	case attempt.Failure != "":
		r.fail("the backup of the current data failed: " + attempt.Failure)
	case !attempt.Verified():
		r.enter(state.PhaseBackingUp,
			withProblem("backing up the current data", cmp.Or(blocker(r.State), c.Run.Problem, c.Waiting)))
	case r.Backup.WorkersErr != nil:
		r.record.Cause = withProblem("checking the versions of the workers", workersProblem(r.State))
	case request.CheckVersion() != nil:
		r.fail(request.CheckVersion().Error())
	default:
		r.record.Undo = attempt.Snapshot
		r.enter(state.PhaseStopping, "stopping the k0s and etcd pods")
	}
}

// stopped reports whether no pod runs or can start. A stale member list would restart the previous members.
func (r *rollbackPlanner) stopped() bool {
	d := r.K0s.Deployment
	k0sStopped := d == nil || ptr.Deref(d.Spec.Replicas, 1) == 0 && d.Status.ObservedGeneration == d.Generation
	return k0sStopped && len(r.K0s.Pods) == 0 && !r.MembersListed() && !r.AnyMember(func(m *state.Member) bool {
		return m.Pod != nil || r.NeedsStatefulSet(m) && !m.PodGone()
	})
}

// switchVolumes enables the new volume only after it has observed that every other member is marked as stopped.
func (r *rollbackPlanner) switchVolumes() {
	if !r.stopped() {
		return
	}
	previous := r.MembersWhere(func(m *state.Member) bool {
		return m.Enabled() || m.StatefulSet != nil && m.Volume.State == state.VolumeActive
	})
	for _, m := range previous {
		mark := stored.Membership.Encode(stored.MembershipRecord{Start: stored.Stopped, Leaving: m.Leaving()})
		actions := []plan.Action{
			plan.PatchMetadata{Object: m.StatefulSet, SetAnnotations: map[string]string{stored.Membership.Key: mark}},
		}
		if v := m.Volume; v.Claim != nil {
			actions = append(actions, plan.PatchMetadata{Object: v.Claim, SetAnnotations: v.Annotations(state.VolumeStopped)})
		}
		r.p.AddWithEvent(etcdHealthy, plan.Eventf(plan.EtcdMemberStopped, "Stopped %s for K0smotronRestore %s",
			r.Names().EtcdMember(m.Ordinal), r.record.Name), actions...)
	}
	if len(previous) > 0 {
		return
	}
	target := r.MemberWithClaim(r.record.Progress.Target)
	r.p.AddWithEvent(etcdHealthy, restoredEvent(r.record.Snapshot, target.Volume.Claim),
		plan.PatchMetadata{Object: r.ControlPlane, SetAnnotations: map[string]string{
			controlplanev1.RecoverFromAnnotation: r.Names().EtcdMember(target.Ordinal),
		}},
		plan.PatchMetadata{
			Object: target.Volume.Claim, SetAnnotations: target.Volume.Annotations(state.VolumeSurvivor),
			AddFinalizer: contract.DataFinalizer,
		})
}

func restoredEvent(snapshot string, claim *corev1.PersistentVolumeClaim) plan.Event {
	return plan.Eventf(plan.SnapshotRestored, "Restored snapshot %s to PersistentVolumeClaim %s", snapshot, claim.Name)
}

// finish lets k0s start once the Deployment and the identity Secret have a version that suits the restored data.
func (r *rollbackPlanner) finish() {
	recorded := desired.RecordedConstraints(r.IdentitySecret)
	if r.DeployedMinor() != specMinor(r.State) || !slices.Equal(recorded.Minors, r.Constraints().Minors) ||
		recorded.CheckVersion(r.ControlPlane.Spec.Version) != nil {
		r.record.Cause = fmt.Sprintf("applying v1.%d; the ConfigurationApplied condition reports errors", r.Rollback().Minor)
		return
	}
	r.record = restored(r.State, r.record)
}
