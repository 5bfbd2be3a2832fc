// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	settingsChanged = "the settings of its pod changed; the Job will be recreated"
	retrying        = "it failed; the Job will be recreated"
)

// settingsHash identifies spec.jobs, the backup location and further settings with which a user can fix a stuck Job.
func settingsHash(s *state.State, more ...any) string {
	spec := s.ControlPlane.Spec
	sum, _ := k0sconfig.Hash(
		"1",
		append(more, spec.Jobs, spec.Backup.SnapshotLocation),
	) // API types can always be encoded.
	return sum
}

// checkJob returns the Job that lists the cluster's snapshots.
func checkJob(s *state.State, id string) *batchv1.Job {
	spec := s.ControlPlane.Spec
	members := desired.Etcd{Names: s.Names(), Pods: spec.PodSettings}
	// The backup controller does not read s.Settings, and admission may have been bypassed or less strict.
	draft, err := desired.NewDraft(s.Names(), spec)
	if err != nil || !s.Provider.AllowUnsafePatches && draft.CheckRestrictions() != nil {
		members.Pods.Patches = nil
	}
	return jobs.New(members, s.Provider, spec.Jobs).
		Check(id, spec.Backup.SnapshotLocation, s.Names().Snapshots(s.Identity))
}

// backupJob returns the Job that backs up a control plane with the given pod templates.
func backupJob(s *state.State, id string, k0s, member corev1.PodTemplateSpec) *batchv1.Job {
	running := slices.ContainsFunc(s.K0s.Pods, func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning })
	spec, last := s.ControlPlane.Spec, s.ControlPlane.Status.Backup.LastSnapshot.Size
	builder := jobs.Builder{Names: s.Names(), Image: s.Provider.Image, Settings: spec.Jobs, K0s: k0s, Etcd: member}
	return builder.Backup(jobs.Backup{
		ID: id, Settings: spec.Backup, Dir: s.Names().Snapshots(s.Identity), Prefix: s.Identity.KeyPrefix(s.Cluster.Name),
		DatabaseSize: s.Backup.DatabaseSize, LastSnapshotSize: last.Value(), Quota: quotaOf(s.SmallestClaim()),
		K0sOnOneNode: running && (&desired.Revision{Template: k0s}).SingleNode(),
	})
}

// quotaOf returns the largest database for a claim in bytes, or 0 for nil.
func quotaOf(claim *corev1.PersistentVolumeClaim) int64 {
	if claim == nil {
		return 0
	}
	return etcd.Quota(*claim.Spec.Resources.Requests.Storage())
}

// deleteLingeringJobs deletes the Jobs that never finish because of an injected container. A successful Job is deleted
// once its result is recorded, and a failed one when it is due for a retry.
//
//nolint:revive // recorded is an observation, not a mode.
func deleteLingeringJobs(s *state.State, p *plan.Plan, condition string, pods []corev1.Pod, recorded bool) {
	for _, pod := range pods {
		if steps.Lingers(pod) &&
			(recorded || !steps.Succeeded(pod) && s.Now.Sub(steps.Exit(&pod).FinishedAt.Time) >= steps.RetryDelay) {
			p.Delete(condition, steps.JobOf(&pod), "an injected container keeps its pod running")
		}
	}
}

// retryDue reports whether a Job, which may be nil, failed at least RetryDelay ago. Its TTL is not sufficient, because an
// admission controller may have raised it.
func retryDue(s *state.State, job *batchv1.Job) bool {
	return steps.Failed(job) && slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobFailed && s.Now.Sub(c.LastTransitionTime.Time) >= steps.RetryDelay
	})
}
