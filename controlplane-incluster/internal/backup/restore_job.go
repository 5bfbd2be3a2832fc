// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// newClaim returns the volume for the snapshot. It is larger than the spec requests if the snapshot is known to need
// that, for example because the lost volumes had been expanded manually.
func (r *Restore) newClaim(s *state.State, spec desired.Etcd) *corev1.PersistentVolumeClaim {
	claim := spec.EtcdClaim(state.NextOrdinal(s.Etcd.Members))
	for _, entry := range s.Backup.Catalog.Entries {
		if entry.Snapshot == r.From.Snapshot && min(entry.Size, etcd.MaxQuota) > quotaOf(claim) {
			claim.Spec.Resources.Requests[corev1.ResourceStorage] = *etcd.VolumeFor(entry.Size)
		}
	}
	return claim
}

func (r *Restore) job(s *state.State, spec desired.Etcd) *batchv1.Job {
	claim := r.Target.Volume.Claim
	job := jobs.New(spec, s.Provider, s.ControlPlane.Spec.Jobs).Restore(jobs.Restore{
		Ordinal: r.Target.Ordinal,
		Claim:   claim.UID,
		Quota:   quotaOf(claim),
		From:    r.From,
		History: historyLocation(s),
		Storage: s.Identity.Storage,
		Now:     s.Now,
		// The final snapshot of a move or a migration contains no revoked tokens. Its name has no label.
		RevokeTokens: s.Backup.Restores.Active().Active() ||
			!s.IsMoveTarget() && snapshots.LabelOf(r.From.Snapshot).Minor != 0,
	})
	stored.Inputs.Set(job, stored.InputsRecord{SettingsHash: r.inputs(s)})
	return job
}

func (r *Restore) inputs(s *state.State) string {
	spec := s.ControlPlane.Spec
	return settingsHash(s, spec.PodSettings, spec.Storage.Etcd.Image, quotaOf(r.Target.Volume.Claim))
}

// pods returns the pods of the current Job.
func (r *Restore) pods(s *state.State) []corev1.Pod {
	return slices.DeleteFunc(
		restorePods(s, r.Target),
		func(pod corev1.Pod) bool { return steps.JobOf(&pod).Name != r.JobName(s) },
	)
}

// deleteOtherJobs stops the Jobs for a previous location, because only one pod may write to the volume.
func (r *Restore) deleteOtherJobs(s *state.State, p *plan.Plan) {
	for _, pod := range restorePods(s, r.Target) {
		if job := steps.JobOf(&pod); job.Name != r.JobName(s) && pod.DeletionTimestamp.IsZero() {
			p.Delete(etcdHealthy, job, "the location of the snapshot changed")
		}
	}
}

func (r *Restore) succeeded(s *state.State) bool {
	job := s.Backup.RestoreJob
	return job != nil && job.Status.Succeeded > 0 || slices.ContainsFunc(r.pods(s), steps.Succeeded)
}

func (r *Restore) failed(s *state.State) bool {
	return steps.Failed(s.Backup.RestoreJob) ||
		slices.ContainsFunc(r.pods(s), func(pod corev1.Pod) bool { return steps.Lingers(pod) && !steps.Succeeded(pod) })
}

// Condition reports the progress of the restore.
func (r *Restore) Condition(s *state.State) conditions.Result {
	problem := r.problem(s)
	message := "Cannot restore snapshot " + r.From.Snapshot + ": "
	switch {
	case bucketSecretsProblem(s) != "":
		message += bucketSecretsProblem(s)
	case r.failed(s):
		message += cmp.Or(problem, "the restore Job failed or did not finish within "+steps.RestoreTimeout.String()) +
			"; specify another snapshot, or wait for the automatic retry"
	case problem != "":
		message = "Restoring snapshot " + r.From.Snapshot + ": " + problem
	default:
		message = "Restoring snapshot " + r.From.Snapshot + state.PodProblems(s.Etcd.Pods)
	}
	return conditions.False(controlplanev1.RestoringReason, message)
}

// problem explains why the Job is not making progress, or returns "".
func (r *Restore) problem(s *state.State) string {
	const sizeField = "spec.storage.etcd.persistence.size"
	if problem := steps.StartProblem(s.Backup.RestoreJob, s.Backup.JobWarning); problem != "" {
		return problem
	}
	for _, pod := range slices.Backward(restorePods(s, r.Target)) {
		problem := steps.PodProblem(&pod)
		if strings.Contains(problem, "no space left on device") {
			problem += "; raise " + sizeField
		}
		if strings.Contains(problem, sizeField) {
			problem += ", and delete the empty PersistentVolumeClaim " + r.Target.Volume.Claim.Name + " if it cannot be expanded"
		}
		if problem != "" {
			return "pod " + pod.Name + " " + problem
		}
	}
	return ""
}
