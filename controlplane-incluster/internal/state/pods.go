// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// PodReady reports whether a pod is ready and not terminating.
func PodReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp.IsZero() && podstatus.Condition(pod, corev1.PodReady).Status == corev1.ConditionTrue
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

// PodProblem is [podstatus.Problem], and also recognizes an etcd whose data was erased.
func PodProblem(pod *corev1.Pod) string {
	return podstatus.ProblemWith(pod, func(status corev1.ContainerStatus) string {
		exit := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated)
		if exit != nil && !ptr.Deref(status.Started, false) && etcd.DataErased(exit.Message) {
			return "cannot restart because its data was erased; see " + docs.EtcdDataLost
		}
		return podstatus.ContainerProblem(status)
	})
}
