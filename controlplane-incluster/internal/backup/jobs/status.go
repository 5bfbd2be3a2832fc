// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Admission controllers can add containers to a pod, in any position. One that never exits keeps the pod and its Job
// running, so results are read from the provider's own containers, by name.

// RetryDelay is how long a failed restore, or a failed backup for a move, is kept for its logs before it runs again.
const RetryDelay = 5 * time.Minute

// isStep reports whether a container is one of the provider's and runs to completion.
func isStep(name string) bool {
	return slices.Contains([]string{
		ContainerSnapshot, ContainerUpload, containerEtcdutl, containerPrepare, ContainerVerify, ContainerMarkVerified,
		containerRemove, snapshots.BucketDownload, ContainerInstall, snapshots.CommandList, snapshots.CommandCheckLatest,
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
