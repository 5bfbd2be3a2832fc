// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

func podReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp.IsZero() && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// maintenanceAddresses are where the members of etcd tell how their database is.
func maintenanceAddresses(pods []corev1.Pod) []string {
	var addresses []string
	for i := range pods {
		if ip := pods[i].Status.PodIP; ip != "" && pods[i].DeletionTimestamp.IsZero() {
			addresses = append(addresses, net.JoinHostPort(ip, strconv.Itoa(etcd.MaintenancePort)))
		}
	}
	slices.Sort(addresses)
	return addresses
}

func countReady(pods []corev1.Pod) int32 {
	ready := int32(0)
	for i := range pods {
		if podReady(&pods[i]) {
			ready++
		}
	}
	return ready
}

// withoutEnded tells the pods that run, or will, from the last one that has ended.
func withoutEnded(pods []corev1.Pod) (running, last []corev1.Pod) {
	for _, pod := range pods {
		switch {
		case pod.Status.Phase != corev1.PodFailed && pod.Status.Phase != corev1.PodSucceeded:
			running = append(running, pod)
		case len(last) == 0 || last[0].CreationTimestamp.Before(&pod.CreationTimestamp):
			last = []corev1.Pod{pod}
		}
	}
	return running, last
}

// refusal is why the management cluster does not let a Deployment make pods, such as a quota or Pod Security.
func refusal(deployment *appsv1.Deployment) string {
	if deployment == nil {
		return ""
	}
	for _, condition := range deployment.Status.Conditions {
		if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
			return refused(condition.Message)
		}
	}
	return ""
}

func refused(why string) string { return ": the management cluster refuses the pod: " + why }

// byRevision tells the pods that run what a Deployment runs next from those that do not.
func (s *state) byRevision(deployment *appsv1.Deployment) (fresh, stale []corev1.Pod) {
	if deployment == nil {
		return nil, nil
	}
	next := desired.RevisionName(deployment.Spec.Template.Spec)
	for _, pod := range s.pods {
		if desired.RevisionName(pod.Spec) == next {
			fresh = append(fresh, pod)
		} else {
			stale = append(stale, pod)
		}
	}
	return fresh, stale
}

// podReasons is what the management cluster says about pods that need somebody's help. The stations of every start are not
// among it: following them would be a write each, and tell nobody anything.
func podReasons(pods []corev1.Pod) string {
	var reasons []string
	for i := range pods {
		if reason := podReason(&pods[i]); reason != "" {
			reasons = append(reasons, "pod "+pods[i].Name+" "+reason)
		}
	}
	if len(reasons) == 0 {
		return ""
	}
	slices.Sort(reasons)
	return ": " + strings.Join(reasons, ", ")
}

func podReason(pod *corev1.Pod) string {
	if nodeSilent(pod) || nodeLost(pod) {
		return "is on node " + pod.Spec.NodeName + "; if that does not answer, bring it back, or, if it is switched off " +
			"for good: kubectl taint node " + pod.Spec.NodeName + " " + corev1.TaintNodeOutOfService + "=:NoExecute"
	}
	if !pod.DeletionTimestamp.IsZero() {
		return "is stopping"
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			return "cannot be scheduled: " + condition.Message
		}
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if reason := containerReason(status); reason != "" {
			return "container " + status.Name + " " + reason
		}
	}
	if pod.Status.Message != "" {
		return "does not start: " + pod.Status.Message
	}
	return ""
}

// nodeSilent tells that Kubernetes has taken the readiness of a pod away because its node is not ready, five minutes before
// nodeLost. A kubelet would give a reason, and would not leave the containers ready.
func nodeSilent(pod *corev1.Pod) bool {
	is := func(kind corev1.PodConditionType, status corev1.ConditionStatus) bool {
		return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == kind && c.Status == status && c.Reason == ""
		})
	}
	return is(corev1.PodReady, corev1.ConditionFalse) && is(corev1.ContainersReady, corev1.ConditionTrue)
}

// nodeLost tells whether a pod is to go because its node has gone silent: it stays until the node is back, or is said to be
// gone.
func nodeLost(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue &&
			c.Reason == "DeletionByTaintManager"
	})
}

// containerReason stays the same while a container that fails goes round between its end, a pause and the next try.
func containerReason(status corev1.ContainerStatus) string {
	ended := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated)
	switch {
	case ptr.Deref(status.Started, false):
		return "" // It has started since.
	case ended != nil && ended.ExitCode != 0:
		return fmt.Sprintf("ended with exit code %d", ended.ExitCode) + lastWords(ended.Message)
	case status.State.Waiting == nil || starting(status.State.Waiting.Reason):
		return ""
	case status.State.Waiting.Reason == "ErrImagePull":
		return "is waiting: ImagePullBackOff"
	case status.State.Waiting.Reason == "CreateContainerConfigError": // A Secret or one of its keys is missing.
		return "is waiting: " + status.State.Waiting.Message
	}
	return "is waiting: " + status.State.Waiting.Reason
}

// mostWords is how much of a line is quoted.
const mostWords = 500

// lastWords is the last line of what a container said. Our own helpers say there what is wrong.
func lastWords(message string) string {
	lines := strings.Split(strings.TrimSpace(message), "\n")
	if last := strings.TrimPrefix(lines[len(lines)-1], "Error: "); last != "" {
		return ": " + conditions.Stable(last[:min(len(last), mostWords)])
	}
	return ""
}

// starting tells the stations of every start, which would only be noise, from what keeps a container waiting.
func starting(reason string) bool {
	return reason == "" || reason == "ContainerCreating" || reason == "PodInitializing"
}
