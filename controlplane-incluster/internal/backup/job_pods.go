// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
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

// podProblem is [state.PodProblem] for the pod of a Job.
func podProblem(pod *corev1.Pod) string {
	if pod.Status.Reason == "Evicted" {
		return "was evicted: " + state.Excerpt(pod.Status.Message) + "; check spec.jobs.resources"
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		for _, exit := range []*corev1.ContainerStateTerminated{status.State.Terminated, status.LastTerminationState.Terminated} {
			if exit != nil && exit.Reason == "OOMKilled" {
				return "container " + status.Name + " ran out of memory; raise spec.jobs.resources.limits.memory"
			}
		}
	}
	return cmp.Or(state.PodProblem(jobs.OnlySteps(pod)), state.PodProblem(pod))
}

// startProblem explains why a Job, which may be nil, has no pod, or returns "". warning is from the Job's Events.
func startProblem(job *batchv1.Job, warning string) string {
	switch {
	case job == nil:
	case ptr.Deref(job.Spec.Suspend, false):
		return "Job " + job.Name + " is suspended; resume or delete it"
	case warning != "":
		return limits.Line("Job " + job.Name + " cannot create its pod: " + warning)
	}
	return ""
}

// deleteLingeringJobs deletes the Jobs that never finish because of an injected container. A successful Job is deleted
// once its result is recorded, and a failed one when it is due for a retry.
//
//nolint:revive // recorded is an observation, not a mode.
func deleteLingeringJobs(s *state.State, p *plan.Plan, condition string, pods []corev1.Pod, recorded bool) {
	for _, pod := range pods {
		if jobs.Lingers(pod) &&
			(recorded || !jobs.Succeeded(pod) && s.Now.Sub(jobs.Exit(&pod).FinishedAt.Time) >= jobs.RetryDelay) {
			p.Delete(condition, jobOf(&pod), "an injected container keeps its pod running")
		}
	}
}

// retryDue reports whether a Job, which may be nil, failed at least RetryDelay ago. Its TTL is not sufficient, because an
// admission controller may have raised it.
func retryDue(s *state.State, job *batchv1.Job) bool {
	return jobFailed(job) && slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobFailed && s.Now.Sub(c.LastTransitionTime.Time) >= jobs.RetryDelay
	})
}
