// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// maxExcerpt is the number of bytes of container output that a message includes.
const maxExcerpt = 500

// PodCondition returns a condition of the pod, or the zero value.
func PodCondition(pod *corev1.Pod, conditionType corev1.PodConditionType) corev1.PodCondition {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == conditionType {
			return condition
		}
	}
	return corev1.PodCondition{}
}

// PodReady reports whether a pod is ready and not terminating.
func PodReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp.IsZero() && PodCondition(pod, corev1.PodReady).Status == corev1.ConditionTrue
}

// CountReady returns the number of ready pods.
func CountReady(pods []corev1.Pod) int32 {
	var ready int32
	for i := range pods {
		if PodReady(&pods[i]) {
			ready++
		}
	}
	return ready
}

// Ready reports whether at least one k0s pod is ready.
func (k *K0s) Ready() bool { return CountReady(k.Pods) > 0 }

// PodsByRevision splits the k0s pods by whether they run the revision of deployment. It returns no pods for nil.
func (k *K0s) PodsByRevision(deployment *appsv1.Deployment) (updated, outdated []corev1.Pod) {
	if deployment == nil {
		return nil, nil
	}
	for _, pod := range k.Pods {
		if desired.RevisionName(pod.Spec) == desired.RevisionName(deployment.Spec.Template.Spec) {
			updated = append(updated, pod)
		} else {
			outdated = append(outdated, pod)
		}
	}
	return updated, outdated
}

// PodProblems returns a message suffix that starts with ": " and lists the problems of the pods, or "".
func PodProblems(groups ...[]corev1.Pod) string {
	var problems []string
	for _, pod := range slices.Concat(groups...) {
		if problem := PodProblem(&pod); problem != "" {
			problems = append(problems, "pod "+pod.Name+" "+problem)
		}
	}
	if len(problems) == 0 {
		return ""
	}
	slices.Sort(problems)
	return ": " + strings.Join(problems, ", ")
}

// PodCreationProblem returns a message suffix for the reason why a pod cannot be created, or "" if cause is empty.
func PodCreationProblem(cause string) string {
	if cause == "" {
		return ""
	}
	advice := "; see " + docs.AdmissionPolicies
	if strings.Contains(cause, `violates PodSecurity "restricted`) {
		advice = "; k0s requires the baseline level, see " + docs.PodSecurity
	}
	return ": the management cluster rejected the pod: " + cause + advice
}

// PodProblem returns a phrase such as "cannot be scheduled: ...", or "". It ignores the normal stages of a pod's
// startup, because reporting each of them would cost a status update.
func PodProblem(pod *corev1.Pod) string {
	if node := pod.Spec.NodeName; nodeNotReady(pod) || evictedByTaint(pod) {
		return "is on node " + node + ", which may be unreachable; recover the node or, only if it is permanently " +
			"powered off, run: kubectl taint node " + node + " " + corev1.TaintNodeOutOfService + "=:NoExecute"
	}
	if !pod.DeletionTimestamp.IsZero() {
		return "is terminating"
	}
	if scheduled := PodCondition(pod, corev1.PodScheduled); scheduled.Status == corev1.ConditionFalse {
		return "cannot be scheduled: " + scheduled.Message
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if problem := containerProblem(status); problem != "" {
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
	ready, containers := PodCondition(pod, corev1.PodReady), PodCondition(pod, corev1.ContainersReady)
	return ready.Status == corev1.ConditionFalse && ready.Reason == "" &&
		containers.Status == corev1.ConditionTrue && containers.Reason == ""
}

// evictedByTaint reports whether a NoExecute taint evicted the pod. On an unreachable Node, the pod remains terminating
// until the Node recovers or is marked as out of service.
func evictedByTaint(pod *corev1.Pod) bool {
	disruption := PodCondition(pod, corev1.DisruptionTarget)
	return disruption.Status == corev1.ConditionTrue && disruption.Reason == "DeletionByTaintManager"
}

// containerProblem returns the same text in every stage of a crash loop, so that conditions do not flap.
func containerProblem(status corev1.ContainerStatus) string {
	exit, waiting := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated), status.State.Waiting
	switch {
	case ptr.Deref(status.Started, false):
		return ""
	case exit != nil && etcd.DataErased(exit.Message):
		return "cannot restart because its data was erased; see " + docs.EtcdDataLost
	case exit != nil && exit.ExitCode != 0:
		return fmt.Sprintf("exited with code %d", exit.ExitCode) + lastLine(exit.Message)
	case waiting == nil || slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waiting.Reason):
		return ""
	case waiting.Reason == "ErrImagePull" || waiting.Reason == "ImagePullBackOff":
		return "is waiting: ImagePullBackOff for image " + status.Image + "; check its name and spec.imagePullSecrets"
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
