// SPDX-License-Identifier: Apache-2.0

// Package backup plans and reports snapshots of the managed etcd, restores, and the transfer of data in a clusterctl
// move. It performs no I/O.
package backup

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// JobAnnotation names the Job of an on-demand backup until the Job has a pod. It is needed because Jobs are not watched.
const JobAnnotation = "k0smotron.io/backup-job"

const backedUp = controlplanev1.BackedUpCondition

// Plan adds the steps for scheduled and on-demand backups and for a move. Backup pods are derived from the k0s and etcd
// pod templates in p, so the CronJob is not updated during a rollout.
func Plan(s *state.State, p *plan.Plan) {
	settings := s.ControlPlane.Spec.Backup
	if s.Backup.CronJob != nil && settings.Schedule == "" {
		p.Delete(backedUp, s.Backup.CronJob, "spec.backup.schedule is not set")
	}
	if since := Status(s).UnverifiedSince; !since.IsZero() {
		p.Requeue(max(0, since.Add(desired.BackupTimeout).Sub(s.Now)))
	}
	if settings.Name() == "" || !s.Initialized() || len(p.EtcdStatefulSets) == 0 || !revisionStable(s, p) {
		return
	}
	spec := desired.Backup{
		Names: s.Names(), Settings: settings, Owner: s.ControlPlane.UID, Identity: s.Identity, Image: s.Provider.Image,
		K0s: p.Deployment.Spec.Template, Etcd: p.EtcdStatefulSets[0].Spec.Template,
	}
	if settings.Schedule != "" {
		cronJob := spec.CronJob()
		cronJob.Spec.Suspend = new(s.ScaledToZero())
		p.Add(backedUp, plan.Apply{Object: cronJob, SpecField: "spec.backup.schedule"})
	}
	planMove(s, p, spec)
	if s.HasAnnotation(contract.BackupAnnotation) {
		job := spec.Job(string(s.ControlPlane.UID) + s.ControlPlane.ResourceVersion)
		p.AddWithEvent(backedUp, plan.Because("a backup was requested with the annotation "+contract.BackupAnnotation),
			plan.Create{Object: job, MayExist: true}, plan.PatchMetadata{
				Object: s.ControlPlane, RemoveAnnotation: contract.BackupAnnotation,
				SetAnnotations: map[string]string{JobAnnotation: job.Name},
			})
	} else if s.HasAnnotation(JobAnnotation) && len(s.Backup.PendingJobs) == 0 {
		p.Add(backedUp, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: JobAnnotation})
	}
}

// revisionStable reports whether all pods run the desired revision. One ready pod is enough, so that an unschedulable
// replica does not block backups.
func revisionStable(s *state.State, p *plan.Plan) bool {
	updated, outdated := s.K0s.PodsByRevision(p.Deployment)
	return p.Deployment != nil && len(outdated) == 0 && state.CountReady(updated) >= min(1, s.K0sReplicas())
}

// deleteInterruptedJob deletes a Job whose pod was interrupted by a Node restart, and reports whether such a pod exists.
// If a Node restarts between two init containers, the kubelet creates no new sandbox and the pod remains Pending. The
// API server is down during a restore or a move, so these Jobs are recreated instead of waiting for a deadline.
func deleteInterruptedJob(p *plan.Plan, condition, name string, pods []corev1.Pod) bool {
	for _, pod := range pods {
		noSandbox := state.PodCondition(&pod, corev1.PodReadyToStartContainers).Status == corev1.ConditionFalse
		pending := pod.Status.Phase == corev1.PodPending && pod.DeletionTimestamp.IsZero()
		if job := jobOf(&pod); job.Name == name && pending && noSandbox && lastInitContainerSucceeded(&pod) {
			p.Delete(condition, job, "a node restart interrupted its pod; the Job will be recreated")
			return true
		}
	}
	return false
}

// lastInitContainerSucceeded ignores sidecars, whose exit codes are arbitrary.
func lastInitContainerSucceeded(pod *corev1.Pod) bool {
	for _, status := range slices.Backward(pod.Status.InitContainerStatuses) {
		sidecar := slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool {
			return c.Name == status.Name && c.RestartPolicy != nil
		})
		if exit := status.State.Terminated; exit != nil && !sidecar {
			return exit.ExitCode == 0
		}
	}
	return false
}

func jobOf(pod *corev1.Pod) *batchv1.Job {
	return &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Labels[batchv1.JobNameLabel]}}
}
