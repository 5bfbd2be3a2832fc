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
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

const backedUp = controlplanev1.BackedUpCondition

// Plan adds the control plane controller's steps for a move. See [Decide] for all other backups.
func Plan(s *state.State, p *plan.Plan) {
	deleteLingeringJobs(s, p, backedUp, s.Backup.Pods, s.ReadyToMove())
	settings := s.ControlPlane.Spec.Backup
	if settings.Name() == "" || !s.Initialized() || len(p.EtcdStatefulSets) == 0 || !revisionStable(s, p) {
		return
	}
	planMove(s, p)
}

// revisionStable reports whether all pods run the desired revision. One ready pod is enough, so that an unschedulable
// replica does not block backups.
func revisionStable(s *state.State, p *plan.Plan) bool {
	updated, outdated := s.K0s.PodsByRevision(p.Deployment)
	return p.Deployment != nil && len(outdated) == 0 && state.CountReady(updated) >= min(1, s.K0sReplicas())
}

// deleteInterruptedJob deletes a Job whose pod was interrupted by a Node restart, and reports whether such a pod exists.
func deleteInterruptedJob(p *plan.Plan, condition, name string, pods []corev1.Pod) bool {
	for _, pod := range pods {
		if job := jobOf(&pod); job.Name == name && interrupted(pod) {
			p.Delete(condition, job, "a node restart interrupted its pod; the Job will be recreated")
			return true
		}
	}
	return false
}

// interrupted reports whether a Node restarted between two init containers. The kubelet then creates no new sandbox, and
// the pod remains Pending.
func interrupted(pod corev1.Pod) bool {
	noSandbox := state.PodCondition(&pod, corev1.PodReadyToStartContainers).Status == corev1.ConditionFalse
	pending := pod.Status.Phase == corev1.PodPending && pod.DeletionTimestamp.IsZero()
	return pending && noSandbox && lastInitContainerSucceeded(&pod)
}

func jobFailed(job *batchv1.Job) bool {
	return job != nil && slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobFailed && c.Status == corev1.ConditionTrue
	})
}

// lastInitContainerSucceeded ignores sidecars, whose exit codes are arbitrary.
func lastInitContainerSucceeded(pod *corev1.Pod) bool {
	for _, status := range slices.Backward(pod.Status.InitContainerStatuses) {
		if exit := status.State.Terminated; exit != nil && !jobs.IsSidecar(pod, status.Name) {
			return exit.ExitCode == 0
		}
	}
	return false
}

func jobOf(pod *corev1.Pod) *batchv1.Job {
	return &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Labels[batchv1.JobNameLabel]}}
}
