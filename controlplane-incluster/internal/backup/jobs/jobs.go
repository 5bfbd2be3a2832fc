// SPDX-License-Identifier: Apache-2.0

// Package jobs builds the Jobs that take, check and restore etcd snapshots, and interprets the status of their pods. All
// Jobs get their settings from the same code, so that a restore can run wherever its backup ran. It performs no I/O.
package jobs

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

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Deadlines of the Jobs. They are enough for the largest database.
const (
	BackupTimeout  = time.Hour
	RestoreTimeout = time.Hour
	CheckTimeout   = 10 * time.Minute
)

// Builder contains the inputs that all Jobs share.
type Builder struct {
	Names desired.Names
	// Image is the provider image, which contains the helper commands.
	Image string
	// Settings is spec.jobs.
	Settings controlplanev1.JobsSpec
	// K0s and Etcd are the pod templates of the control plane. A backup needs those that are running.
	K0s, Etcd corev1.PodTemplateSpec
}

// New returns a Builder with the pod templates that the spec describes.
func New(spec desired.Etcd, provider desired.Provider, settings controlplanev1.JobsSpec) Builder {
	b := Builder{Names: spec.Names, Image: provider.Image, Settings: settings}
	b.K0s, b.Etcd = spec.Templates(provider)
	return b
}

// Check returns a Job that lists the snapshots in dir in its termination message. Its pod is configured and placed like
// a restore pod, so it also shows that a restore could reach the location.
func (b Builder) Check(id string, location controlplanev1.SnapshotLocation, dir string) *batchv1.Job {
	pod := b.podLikeEtcd(desired.RoleBackup)
	pod.SecurityContext.FSGroup = new(int64(rootGroup)) // The same as in backup pods, which write the files.
	pod.Containers = []corev1.Container{
		b.listingStep(snapshots.CommandList, location, "--dir="+dir, "--report="+reportPath),
	}
	pod.ServiceAccountName, pod.Volumes = location.ServiceAccount, snapshotsVolumes(location)
	return b.job(desired.RoleBackup, b.Names.BackupJob(id), CheckTimeout, pod)
}

// job applies the settings that all Jobs share.
func (b Builder) job(role desired.Role, name string, timeout time.Duration, pod *corev1.PodSpec) *batchv1.Job {
	pod.ServiceAccountName, pod.DeprecatedServiceAccount = cmp.Or(pod.ServiceAccountName, "default"), ""
	pod.RestartPolicy, pod.TerminationGracePeriodSeconds = corev1.RestartPolicyNever, new(int64(1))
	pod.PriorityClassName, pod.Priority, pod.PreemptionPolicy = b.Settings.PriorityClassName, nil, nil
	pod.Tolerations = append(pod.Tolerations, b.Settings.Tolerations...)
	pod.ImagePullSecrets = nil
	for _, secret := range slices.Concat(b.K0s.Spec.ImagePullSecrets, b.Etcd.Spec.ImagePullSecrets) {
		if !slices.Contains(pod.ImagePullSecrets, secret) {
			pod.ImagePullSecrets = append(pod.ImagePullSecrets, secret)
		}
	}
	desired.SetJobEnv(pod, b.Names, b.K0s)
	limitEmptyDirs(pod)
	addProbes(&pod.Containers[0], timeout)
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: b.Names.Namespace, Name: name, Labels: b.podMetadata(role).Labels},
		Spec: batchv1.JobSpec{
			Template:     corev1.PodTemplateSpec{ObjectMeta: b.podMetadata(role), Spec: *pod},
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

// podMetadata is the same for all Jobs except for the role, so that admission controllers treat them alike.
func (b Builder) podMetadata(role desired.Role) metav1.ObjectMeta {
	// The user's own Service for the API server or etcd might select a label that only those pods have.
	shared := maps.Clone(b.K0s.Labels)
	maps.DeleteFunc(shared, func(key, value string) bool { return b.Etcd.Labels[key] != value })
	annotations := labels.Merge(b.Etcd.Annotations, b.K0s.Annotations)
	delete(annotations, "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes")
	annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "false"
	annotations["karpenter.sh/do-not-disrupt"] = "true"
	maps.Copy(annotations, b.Settings.PodMetadata.Annotations)
	maps.DeleteFunc(annotations, func(key, _ string) bool {
		// Kubernetes rejects an AppArmor annotation for a container that the pod does not have.
		return strings.Contains(key, "k0smotron.io/") ||
			strings.HasPrefix(key, corev1.DeprecatedAppArmorBetaContainerAnnotationKeyPrefix)
	})
	return metav1.ObjectMeta{
		Labels:      labels.Merge(labels.Merge(shared, b.Settings.PodMetadata.Labels), b.Names.Selector(role)),
		Annotations: annotations,
	}
}
