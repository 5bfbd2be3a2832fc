// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// Admission controllers can add containers to a pod, in any position. One that never exits keeps the pod and its Job
// running, so results are read from the provider's own containers, by name.

// RetryDelay is how long a failed restore, or a failed backup for a move, is kept for its logs before it runs again.
const RetryDelay = 5 * time.Minute

// isStep reports whether a container is one of the provider's and runs to completion.
func isStep(name string) bool {
	return slices.Contains([]string{
		ContainerSnapshot, ContainerUpload, containerEtcdutl, ContainerPrepare, ContainerVerify, ContainerMarkVerified,
		ContainerImport,
		ContainerRemove, snapshots.BucketDownload, ContainerInstall, snapshots.CommandList, snapshots.CommandCheckLatest,
		ContainerMaintain, staged.CommandStage,
	}, name)
}

// Exit returns the result of the pod's last step, or nil if that step has not finished.
func Exit(pod *corev1.Pod) *corev1.ContainerStateTerminated {
	for _, status := range pod.Status.ContainerStatuses {
		if isStep(status.Name) {
			return status.State.Terminated
		}
	}
	return nil
}

// Succeeded reports whether all steps of the pod have succeeded.
func Succeeded(pod corev1.Pod) bool { return Exit(&pod) != nil && Exit(&pod).ExitCode == 0 }

// Active reports whether the pod may be running, or may start.
func Active(pod corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed
}

// Lingers reports whether only an injected container keeps the pod from finishing. Its Job must then be deleted.
func Lingers(pod corev1.Pod) bool {
	return Active(pod) && pod.DeletionTimestamp.IsZero() && Exit(&pod) != nil && slices.ContainsFunc(
		pod.Status.ContainerStatuses, func(status corev1.ContainerStatus) bool { return status.State.Terminated == nil })
}

// OnlySteps returns a copy of the pod without the status of sidecars. They are killed after a step fails, and their
// exit codes must not hide that failure.
func OnlySteps(pod *corev1.Pod) *corev1.Pod {
	steps, isOther := pod.DeepCopy(), func(status corev1.ContainerStatus) bool { return !isStep(status.Name) }
	steps.Status.InitContainerStatuses = slices.DeleteFunc(steps.Status.InitContainerStatuses, isOther)
	steps.Status.ContainerStatuses = slices.DeleteFunc(steps.Status.ContainerStatuses, isOther)
	return steps
}

// InitProblem names an init container other than a step that has blocked the pod of a Job for a minute, or returns "".
func InitProblem(pod *corev1.Pod, now time.Time) string {
	for _, status := range pod.Status.InitContainerStatuses {
		started, running := IsSidecar(pod, status.Name) && ptr.Deref(status.Started, false), status.State.Running
		blocks := running != nil && !started && now.Sub(running.StartedAt.Time) >= time.Minute
		if blocks && !isStep(status.Name) && pod.Labels[batchv1.JobNameLabel] != "" {
			return "waiting for init container " + status.Name + "; check its log, or exclude the Jobs from its injection " +
				"with spec.jobs.podMetadata"
		}
	}
	return ""
}

// IsSidecar reports whether the named container is a native sidecar.
func IsSidecar(pod *corev1.Pod, name string) bool {
	return slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool {
		return c.Name == name && c.RestartPolicy != nil
	})
}

// Interrupted reports whether a Node restarted between two init containers. The kubelet then creates no new sandbox, and
// the pod remains Pending.
func Interrupted(pod corev1.Pod) bool {
	noSandbox := podstatus.Condition(&pod, corev1.PodReadyToStartContainers).Status == corev1.ConditionFalse
	pending := pod.Status.Phase == corev1.PodPending && pod.DeletionTimestamp.IsZero()
	return pending && noSandbox && lastInitContainerSucceeded(&pod)
}

// Failed reports whether a Job, which may be nil, has failed.
func Failed(job *batchv1.Job) bool {
	return job != nil && slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobFailed && c.Status == corev1.ConditionTrue
	})
}

// lastInitContainerSucceeded ignores sidecars, whose exit codes are arbitrary.
func lastInitContainerSucceeded(pod *corev1.Pod) bool {
	for _, status := range slices.Backward(pod.Status.InitContainerStatuses) {
		if exit := status.State.Terminated; exit != nil && !IsSidecar(pod, status.Name) {
			return exit.ExitCode == 0
		}
	}
	return false
}

// JobOf returns the namespace and name of the Job that created a pod.
func JobOf(pod *corev1.Pod) *batchv1.Job {
	return &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Labels[batchv1.JobNameLabel]}}
}

// PodProblem is [podstatus.Problem] for the pod of a Job.
func PodProblem(pod *corev1.Pod) string {
	if pod.Status.Reason == "Evicted" {
		return "was evicted: " + podstatus.Excerpt(pod.Status.Message) + "; check spec.jobs.resources"
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		for _, exit := range []*corev1.ContainerStateTerminated{status.State.Terminated, status.LastTerminationState.Terminated} {
			if exit != nil && exit.Reason == "OOMKilled" {
				return "container " + status.Name + " ran out of memory; raise spec.jobs.resources.limits.memory"
			}
		}
	}
	return cmp.Or(podstatus.Problem(OnlySteps(pod)), podstatus.Problem(pod))
}

// StartProblem explains why a Job, which may be nil, has no pod, or returns "". warning is from the Job's Events.
func StartProblem(job *batchv1.Job, warning string) string {
	switch {
	case job == nil:
	case ptr.Deref(job.Spec.Suspend, false):
		return "Job " + job.Name + " is suspended; resume or delete it"
	case warning != "":
		return limits.Line("Job " + job.Name + " cannot create its pod: " + warning)
	}
	return ""
}
