// SPDX-License-Identifier: Apache-2.0

// Package podstatus explains why a pod in the management cluster is not running.
package podstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/shared/conditions"
)

// maxExcerpt is the number of bytes of container output that a message includes.
const maxExcerpt = 500

// Condition returns a condition of the pod, or the zero value.
func Condition(pod *corev1.Pod, conditionType corev1.PodConditionType) corev1.PodCondition {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == conditionType {
			return condition
		}
	}
	return corev1.PodCondition{}
}

// Problem returns a phrase such as "cannot be scheduled: ...", or "". It ignores the normal stages of a pod's
// startup, because reporting each of them would cost a status update.
func Problem(pod *corev1.Pod) string { return ProblemWith(pod, ContainerProblem) }

// ProblemWith is [Problem] with another interpretation of the containers.
func ProblemWith(pod *corev1.Pod, describe func(corev1.ContainerStatus) string) string {
	if node := pod.Spec.NodeName; nodeNotReady(pod) || EvictedByTaint(pod) {
		return "is on node " + node + ", which may be unreachable; recover the node or, only if it is permanently " +
			"powered off, run: kubectl taint node " + node + " " + corev1.TaintNodeOutOfService + "=:NoExecute"
	}
	if !pod.DeletionTimestamp.IsZero() {
		return "is terminating"
	}
	if scheduled := Condition(pod, corev1.PodScheduled); scheduled.Status == corev1.ConditionFalse {
		return "cannot be scheduled: " + scheduled.Message
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if problem := describe(status); problem != "" {
			return "container " + status.Name + " " + problem
		}
	}
	if pod.Status.Message != "" {
		return "cannot start: " + pod.Status.Message
	}
	return ""
}

// nodeNotReady reports whether the node controller marked the pod as not ready, which happens five minutes before the
// eviction. A kubelet would set a reason and would also update ContainersReady.
func nodeNotReady(pod *corev1.Pod) bool {
	ready, containers := Condition(pod, corev1.PodReady), Condition(pod, corev1.ContainersReady)
	return ready.Status == corev1.ConditionFalse && ready.Reason == "" &&
		containers.Status == corev1.ConditionTrue && containers.Reason == ""
}

// EvictedByTaint reports whether a NoExecute taint evicted the pod. On an unreachable Node, the pod remains terminating
// until the Node recovers or is marked as out of service.
func EvictedByTaint(pod *corev1.Pod) bool {
	disruption := Condition(pod, corev1.DisruptionTarget)
	return disruption.Status == corev1.ConditionTrue && disruption.Reason == "DeletionByTaintManager"
}

// ContainerProblem returns the same text in every stage of a crash loop, so that conditions do not flap.
func ContainerProblem(status corev1.ContainerStatus) string {
	exit, waiting := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated), status.State.Waiting
	switch {
	case ptr.Deref(status.Started, false):
		return ""
	case exit != nil && exit.ExitCode != 0:
		return fmt.Sprintf("exited with code %d", exit.ExitCode) + lastLine(exit.Message)
	case waiting == nil || slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waiting.Reason):
		return ""
	case waiting.Reason == "ErrImagePull" || waiting.Reason == "ImagePullBackOff":
		return "is waiting: ImagePullBackOff for image " + status.Image + "; check its name and the imagePullSecrets"
	case waiting.Reason == "CreateContainerConfigError": // The message names the missing Secret or key.
		return "is waiting: " + waiting.Message
	}
	return "is waiting: " + waiting.Reason
}

// lastLine returns the last line of a termination message, where the helper containers print their error.
func lastLine(message string) string {
	lines := strings.Split(strings.TrimSpace(message), "\n")
	if last := strings.TrimPrefix(lines[len(lines)-1], "Error: "); last != "" {
		return ": " + Excerpt(last)
	}
	return ""
}

// Excerpt truncates container output and removes the parts that would make a condition flap.
func Excerpt(output string) string { return conditions.Stable(output[:min(len(output), maxExcerpt)]) }
