// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

// restoringPath is where data are restored to, in the volume that is to have them.
const restoringPath = etcd.VolumePath + "/restoring"

// Restore brings a snapshot into the volume of a member that does not run yet.
type Restore struct {
	// Seat is the number of the member.
	Ordinal int
	// Claim identifies its volume.
	Claim types.UID
	// From is the snapshot.
	From controlplanev1.RestoreSpec
	// Storage identifies the data that the cluster had; empty for a new cluster, which takes any.
	Storage string
	// Now is the time at which that is decided.
	Now time.Time
}

// EtcdClaim is the volume of a member that is filled before its StatefulSet starts.
func (e Etcd) EtcdClaim(seat int) *corev1.PersistentVolumeClaim {
	claim := e.claim(nil)
	claim.Namespace, claim.Name = e.Names.Namespace, e.Names.EtcdClaim(seat)
	return &claim
}

// RestoreJob does it. Data appear whole or not at all.
func (e Etcd) RestoreJob(provider Provider, r Restore) *batchv1.Job {
	settings := e.Pods
	settings.Patches = nil // They are for other pods.
	data := []corev1.VolumeMount{{Name: volumeData, MountPath: etcd.VolumePath}}
	remove := helper("remove", provider.Image, "--dir="+restoringPath)
	place := helper("install-data", provider.Image, "--from="+restoringPath, "--to="+etcd.DataDir, "--storage="+r.Storage,
		"--snapshot="+r.From.Snapshot)
	remove.SecurityContext, place.SecurityContext = asEtcd(), asEtcd()
	remove.VolumeMounts, place.VolumeMounts = data, data
	initContainers := []corev1.Container{remove, e.restoreContainer(r, data)}
	if bucket := r.From.Bucket; bucket.URL != "" {
		initContainers = slices.Insert(initContainers, 1,
			bucketContainer(snapshots.BucketDownload, provider.Image, bucket, "--snapshot="+r.From.Snapshot))
	}
	template := podTemplate(e.Names, RoleRestore, settings, corev1.PodSpec{
		RestartPolicy:   corev1.RestartPolicyNever,
		SecurityContext: etcdSecurity(),
		InitContainers:  initContainers,
		Containers:      []corev1.Container{place},
		Volumes: append(snapshotsVolumes(r.From.SnapshotLocation), corev1.Volume{
			Name: volumeData, VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: e.Names.EtcdClaim(r.Ordinal)},
			},
		}),
	})
	return &batchv1.Job{
		ObjectMeta: e.Names.meta(RoleRestore, e.Names.Restore(r.Claim, r.From)),
		Spec: batchv1.JobSpec{
			BackoffLimit: new(int32(2)), Template: template,
			TTLSecondsAfterFinished: new(int32(600)), // One that failed is tried again.
		},
	}
}

func (e Etcd) restoreContainer(r Restore, data []corev1.VolumeMount) corev1.Container {
	image, _ := e.Image() // What is wrong with a choice is told where it is decided.
	member := e.Names.EtcdMember(r.Ordinal)
	peer := etcd.URL(e.Names.EtcdMemberHost(member), etcd.PeerPort)
	return etcdutl(image, e.Settings.Resources.Limits, []string{
		snapshotsPath + "/" + r.From.Snapshot,
		"--data-dir=" + restoringPath,
		"--name=" + member,
		"--initial-cluster=" + member + "=" + peer,
		"--initial-advertise-peer-urls=" + peer,
		fmt.Sprintf(
			"--initial-cluster-token=%s-%d",
			e.token(),
			r.Now.UnixMilli(),
		), // Members that were given up have another.
		fmt.Sprintf("--bump-revision=%d", snapshots.RevisionBump(r.From.Snapshot, r.Now)),
		"--mark-compacted",
	}, append([]corev1.VolumeMount{{Name: volumeSnapshots, MountPath: snapshotsPath, ReadOnly: true}}, data...))
}
