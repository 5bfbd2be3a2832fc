// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// FirstSnapshot is taken before anything changes.
	FirstSnapshot = "before.db"
	// FinalSnapshot is taken after upstream's API servers have stopped.
	FinalSnapshot = "final.db"
	// StatusContainer prints the status of a snapshot as JSON.
	StatusContainer = "status"
)

// SnapshotName is the name of the snapshot Job and of its PersistentVolumeClaim.
func (c *Cluster) SnapshotName() string {
	return contract.ChildName(c.Name, "migration", contract.NameLimit)
}

// HasEtcd reports whether the migration copies the cluster's data.
func (c *Cluster) HasEtcd() bool { return c.Hosted != nil && c.Hosted.Etcd != nil }

func (c *Cluster) snapshotMeta() metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: c.Namespace, Name: c.SnapshotName(), Labels: map[string]string{CreatedByLabel: Command},
	}
}

// SnapshotClaim returns a volume with room for both snapshots. It has no owner, so it outlives the cluster.
func (c *Cluster) SnapshotClaim() *corev1.PersistentVolumeClaim {
	spec := c.newVolume().Spec
	size := spec.Resources.Requests.Storage().DeepCopy()
	size.Add(*spec.Resources.Requests.Storage())
	spec.Resources.Requests[corev1.ResourceStorage] = size
	return &corev1.PersistentVolumeClaim{ObjectMeta: c.snapshotMeta(), Spec: spec}
}

func (c *Cluster) newVolume() *corev1.PersistentVolumeClaim {
	spec := As[controlplanev1.K0smotronControlPlane](c.ControlPlane).Spec
	return desired.Etcd{Settings: spec.Storage.Etcd}.EtcdClaim(0)
}

// CheckSize returns an error if a database of size bytes exceeds the quota that the provider will set.
func (c *Cluster) CheckSize(size int64) error {
	if quota := etcd.Quota(*c.newVolume().Spec.Resources.Requests.Storage()); size > quota {
		return fmt.Errorf("the database has %d MiB, but the new volume allows %d MiB; defragment etcd, or set "+
			"spec.storage.etcd.persistence.size to at least %s", size>>20, quota>>20, etcd.VolumeFor(size))
	}
	return nil
}

// SnapshotJob returns the Job that saves a snapshot of upstream's etcd. It has the image, user and placement of the
// restore, so the first snapshot also shows that a restore can run and read the file.
func (c *Cluster) SnapshotJob(file string) *batchv1.Job {
	set, like := As[appsv1.StatefulSet](c.Hosted.Etcd), c.Hosted.etcdPod.Spec
	member := desired.MainContainer(c.Hosted.etcdPod)
	container := func(name string, command ...string) corev1.Container {
		return corev1.Container{
			Name: name, Image: member.Image, Command: command, SecurityContext: member.SecurityContext,
			Resources: member.Resources, TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			VolumeMounts: []corev1.VolumeMount{
				{Name: "snapshots", MountPath: "/snapshots"}, {Name: "pki", MountPath: "/pki", ReadOnly: true},
			},
		}
	}
	etcdctl := func(args ...string) corev1.Container {
		host := set.Name + "-0." + set.Spec.ServiceName + "." + set.Namespace + ".svc"
		return container(args[0], append([]string{
			"etcdctl", "--endpoints=" + etcd.URL(host, etcd.ClientPort), "--dial-timeout=30s",
			"--cacert=/pki/ca.crt", "--cert=/pki/tls.crt", "--key=/pki/tls.key",
		}, args...)...)
	}
	pod := corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever, AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
		SecurityContext: like.SecurityContext, ImagePullSecrets: like.ImagePullSecrets,
		NodeSelector: like.NodeSelector, Tolerations: like.Tolerations, PriorityClassName: like.PriorityClassName,
		// A follower can lag. After a linearizable read, the member has applied every acknowledged write.
		InitContainers: []corev1.Container{etcdctl("get", "health"), etcdctl("snapshot", "save", "/snapshots/"+file)},
		Containers: []corev1.Container{
			container(StatusContainer, "etcdutl", "snapshot", "status", "--write-out=json", "/snapshots/"+file),
		},
		Volumes: c.snapshotVolumes(),
	}
	if like.Affinity != nil {
		pod.Affinity = &corev1.Affinity{NodeAffinity: like.Affinity.NodeAffinity}
	}
	meta := c.snapshotMeta()
	return &batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{
		BackoffLimit: new(int32(2)),
		Template:     corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: meta.Labels}, Spec: pod},
	}}
}

func (c *Cluster) snapshotVolumes() []corev1.Volume {
	secret := func(suffix string, items ...corev1.KeyToPath) corev1.VolumeProjection {
		return corev1.VolumeProjection{Secret: &corev1.SecretProjection{
			LocalObjectReference: corev1.LocalObjectReference{Name: c.Name + suffix}, Items: items,
		}}
	}
	return []corev1.Volume{
		{Name: "snapshots", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: c.SnapshotName()},
		}},
		{Name: "pki", VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{
			DefaultMode: new(int32(0o440)),
			Sources: []corev1.VolumeProjection{
				secret("-apiserver-etcd-client"), secret("-etcd", corev1.KeyToPath{Key: corev1.TLSCertKey, Path: "ca.crt"}),
			},
		}}},
	}
}
