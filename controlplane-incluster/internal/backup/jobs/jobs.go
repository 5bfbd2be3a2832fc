// SPDX-License-Identifier: Apache-2.0

// Package jobs builds the Jobs that take, check and restore etcd snapshots of a hosted control plane. All
// Jobs get their settings from the same code, so that a restore can run wherever its backup ran. It performs no I/O.
package jobs

import (
	"cmp"
	"maps"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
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
	list := b.shared().Listing(snapshots.CommandList, location, "--dir="+dir, "--report="+steps.ReportPath)
	pod.Containers = []corev1.Container{steps.WithAgeKeys(list, location.KeySecretName)}
	pod.ServiceAccountName, pod.Volumes = location.ServiceAccount, steps.Volumes(location)
	return b.job(desired.RoleBackup, b.Names.BackupJob(id), steps.CheckTimeout, pod)
}

// job applies the settings that all Jobs share.
func (b Builder) job(role desired.Role, name string, timeout time.Duration, pod *corev1.PodSpec) *batchv1.Job {
	pod.ImagePullSecrets = nil
	for _, secret := range slices.Concat(b.K0s.Spec.ImagePullSecrets, b.Etcd.Spec.ImagePullSecrets) {
		if !slices.Contains(pod.ImagePullSecrets, secret) {
			pod.ImagePullSecrets = append(pod.ImagePullSecrets, secret)
		}
	}
	desired.SetJobEnv(pod, b.Names, b.K0s)
	return b.shared().Job(b.Names.Meta(role, name), b.podMetadata(), timeout, pod)
}

// podMetadata is the same for all Jobs, so that admission controllers treat them alike.
func (b Builder) podMetadata() metav1.ObjectMeta {
	// The user's own Service for the API server or etcd might select a label that only those pods have.
	shared := maps.Clone(b.K0s.Labels)
	maps.DeleteFunc(shared, func(key, value string) bool { return b.Etcd.Labels[key] != value })
	return metav1.ObjectMeta{Labels: shared, Annotations: labels.Merge(b.Etcd.Annotations, b.K0s.Annotations)}
}

// shared returns the builder for the parts that both providers use.
func (b Builder) shared() steps.Builder {
	member := desired.MainContainer(b.Etcd)
	return steps.Builder{
		Image:      b.Image,
		EtcdImage:  member.Image,
		PullPolicy: member.ImagePullPolicy,
		Security:   b.asEtcdUser(),
		Settings:   b.Settings,
	}
}

// asEtcdUser returns the effective security context of etcd, which must be able to read the restored files.
func (b Builder) asEtcdUser() *corev1.SecurityContext {
	security := cmp.Or(desired.MainContainer(b.Etcd).SecurityContext, &corev1.SecurityContext{})
	pod := cmp.Or(b.Etcd.Spec.SecurityContext.DeepCopy(), &corev1.PodSecurityContext{})
	security.RunAsNonRoot = cmp.Or(security.RunAsNonRoot, pod.RunAsNonRoot)
	security.RunAsUser = cmp.Or(security.RunAsUser, pod.RunAsUser)
	security.RunAsGroup = cmp.Or(security.RunAsGroup, pod.RunAsGroup)
	return security
}
