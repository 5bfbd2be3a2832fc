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
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// restoringPath is the staging directory for restored data on the member's volume.
const restoringPath = etcd.VolumePath + "/restoring"

// Restore describes the restore of a snapshot into the volume of a member that has not started yet.
type Restore struct {
	// Ordinal identifies the member.
	Ordinal int
	// Claim is the UID of the member's PVC.
	Claim types.UID
	// From is the snapshot.
	From controlplanev1.RestoreSpec
	// History, if set, is a location in which a newer snapshot of a Cluster with this name fails the restore.
	History controlplanev1.SnapshotLocation
	// Storage is the storage ID that the snapshot must have. It is empty for a new cluster, which accepts any snapshot.
	Storage string
	// Now determines the cluster token and the revision bump.
	Now time.Time
}

// EtcdClaim returns a member's PVC, so that a restore can populate it before the StatefulSet starts.
func (e Etcd) EtcdClaim(ordinal int) *corev1.PersistentVolumeClaim {
	claim := e.claim(nil)
	claim.Namespace, claim.Name = e.Names.Namespace, e.Names.EtcdClaim(ordinal)
	return &claim
}

// RestoreJob returns the Job that restores a snapshot. The data directory is created atomically.
func (e Etcd) RestoreJob(provider Provider, r Restore) *batchv1.Job {
	settings := e.Pods
	settings.Patches = nil // Patches apply only to k0s and etcd pods.
	settings.ServiceAccount = r.From.ServiceAccount
	data := []corev1.VolumeMount{{Name: volumeData, MountPath: etcd.VolumePath}}
	remove := helper("remove", provider.Image, "--dir="+restoringPath)
	install := helper(
		"install-data",
		provider.Image,
		"--from="+restoringPath,
		"--to="+etcd.DataDir,
		"--storage="+r.Storage,
		"--snapshot="+r.From.Snapshot,
	)
	remove.SecurityContext, install.SecurityContext = asEtcdUser(), asEtcdUser()
	remove.VolumeMounts, install.VolumeMounts = data, data
	initContainers := []corev1.Container{remove, e.restoreContainer(r, data)}
	if bucket := r.From.Bucket; bucket.URL != "" {
		initContainers = slices.Insert(initContainers, 1,
			bucketContainer(snapshots.BucketDownload, provider.Image, bucket, "--snapshot="+r.From.Snapshot))
	}
	template := podTemplate(e.Names, RoleRestore, settings, corev1.PodSpec{
		RestartPolicy:   corev1.RestartPolicyNever,
		SecurityContext: etcdSecurity(),
		InitContainers:  initContainers,
		Containers:      []corev1.Container{install},
		Volumes: append(snapshotsVolumes(r.From.SnapshotLocation), corev1.Volume{
			Name: volumeData, VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: e.Names.EtcdClaim(r.Ordinal)},
			},
		}),
	})
	if r.History.Name() != "" {
		e.addLatestCheck(&template.Spec, provider, r)
	}
	// The pod determines where the volume is created, so it must be placed like the member.
	e.inheritPodSettings(&template, provider)
	return &batchv1.Job{
		ObjectMeta: e.Names.Meta(RoleRestore, e.Names.Restore(r.Claim, r.From)),
		Spec: batchv1.JobSpec{
			BackoffLimit: new(int32(2)), Template: template,
			TTLSecondsAfterFinished: new(int32(600)), // A failed Job is recreated after it expires.
		},
	}
}

func (e Etcd) restoreContainer(r Restore, data []corev1.VolumeMount) corev1.Container {
	image, _ := e.Image() // The caller reports an invalid image in a condition.
	member := e.Names.EtcdMember(r.Ordinal)
	peer := etcd.URL(e.Names.EtcdMemberHost(member), etcd.PeerPort)
	return etcdutl(image, e.Settings.Resources.Limits, []string{
		snapshotsPath + "/" + r.From.Snapshot,
		"--data-dir=" + restoringPath,
		"--name=" + member,
		"--initial-cluster=" + member + "=" + peer,
		"--initial-advertise-peer-urls=" + peer,
		// A unique token prevents abandoned members from joining the restored cluster.
		fmt.Sprintf("--initial-cluster-token=%s-%d", e.token(), r.Now.UnixMilli()),
		fmt.Sprintf("--bump-revision=%d", snapshots.RevisionBump(r.From.Snapshot, r.Now)),
		"--mark-compacted",
	}, append([]corev1.VolumeMount{{Name: volumeSnapshots, MountPath: snapshotsPath, ReadOnly: true}}, data...))
}

// addLatestCheck prepends the container that looks for newer snapshots in r.History.
func (e Etcd) addLatestCheck(pod *corev1.PodSpec, provider Provider, r Restore) {
	const prefix = "history-"
	check := listingContainer(snapshots.CommandCheckLatest, provider.Image, r.History,
		"--dir="+e.Names.AllSnapshots(), "--snapshot="+r.From.Snapshot)
	if r.History.ClaimName != r.From.ClaimName || r.History.Bucket != r.From.Bucket { // A pod cannot list a claim twice.
		for _, volume := range snapshotsVolumes(r.History) {
			volume.Name = prefix + volume.Name
			pod.Volumes = append(pod.Volumes, volume)
		}
		for i := range check.VolumeMounts {
			check.VolumeMounts[i].Name = prefix + check.VolumeMounts[i].Name
		}
	}
	pod.InitContainers = slices.Insert(pod.InitContainers, 0, check)
}
