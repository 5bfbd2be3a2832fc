// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/k0smotron/k0smotron/shared/command"
)

// Deadlines of the Jobs. They are enough for the largest database.
const (
	BackupTimeout  = time.Hour
	RestoreTimeout = time.Hour
	CheckTimeout   = 10 * time.Minute
)

// Job applies the settings that all Jobs share. meta contains the name of the Job and the provider's labels. inherited
// contains further labels and annotations, which spec.jobs overrides.
func (b Builder) Job(meta, inherited metav1.ObjectMeta, timeout time.Duration, pod *corev1.PodSpec) *batchv1.Job {
	pod.ServiceAccountName, pod.DeprecatedServiceAccount = cmp.Or(pod.ServiceAccountName, "default"), ""
	pod.RestartPolicy, pod.TerminationGracePeriodSeconds = corev1.RestartPolicyNever, new(int64(1))
	pod.PriorityClassName, pod.Priority, pod.PreemptionPolicy = b.Settings.PriorityClassName, nil, nil
	pod.Tolerations = append(pod.Tolerations, b.Settings.Tolerations...)
	meta.Labels = labels.Merge(labels.Merge(inherited.Labels, b.Settings.PodMetadata.Labels), meta.Labels)
	podMeta := metav1.ObjectMeta{Labels: maps.Clone(meta.Labels), Annotations: b.podAnnotations(inherited.Annotations)}
	limitEmptyDirs(pod)
	addProbes(&pod.Containers[0], timeout)
	return &batchv1.Job{
		ObjectMeta: meta,
		Spec: batchv1.JobSpec{
			Template:     corev1.PodTemplateSpec{ObjectMeta: podMeta, Spec: *pod},
			BackoffLimit: new(int32(1)), ActiveDeadlineSeconds: new(int64(timeout.Seconds())),
			TTLSecondsAfterFinished: new(int32(3600)),
			// Drains and preemptions do not count as attempts.
			PodFailurePolicy: &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{{
				Action: batchv1.PodFailurePolicyActionIgnore,
				OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{
					{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue},
				},
			}}},
		},
	}
}

func (b Builder) podAnnotations(inherited map[string]string) map[string]string {
	annotations := labels.Merge(inherited, nil)
	delete(annotations, "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes")
	annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "false"
	annotations["karpenter.sh/do-not-disrupt"] = "true"
	maps.Copy(annotations, b.Settings.PodMetadata.Annotations)
	maps.DeleteFunc(annotations, func(key, _ string) bool {
		// Kubernetes rejects an AppArmor annotation for a container that the pod does not have.
		return strings.Contains(key, "k0smotron.io/") ||
			strings.HasPrefix(key, corev1.DeprecatedAppArmorBetaContainerAnnotationKeyPrefix)
	})
	return annotations
}

// BindToNamespace prevents a pod from starting in another namespace, without any help from the manager. The first
// container that runs the provider image performs the check.
func BindToNamespace(namespace string, pod *corev1.PodSpec) {
	containers := slices.Concat(pod.InitContainers, pod.Containers)
	first := slices.IndexFunc(containers, func(c corev1.Container) bool {
		return len(c.Command) > 0 && slices.Contains([]string{"/manager", "/sidecar", "/bucket"}, c.Command[0])
	})
	isHash := func(variable corev1.EnvVar) bool { return variable.Name == command.EnvNamespaceHash }
	if first < 0 || slices.ContainsFunc(containers[first].Env, isHash) {
		return
	}
	own := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: "metadata.namespace"}}
	containers[first].Env = append(slices.Clone(containers[first].Env),
		corev1.EnvVar{Name: command.EnvNamespace, ValueFrom: own},
		corev1.EnvVar{Name: command.EnvNamespaceHash, Value: command.NamespaceHash(namespace)})
	copy(pod.Containers, containers[copy(pod.InitContainers, containers):])
}
