// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

const (
	volumeData = "data"
	// stagingPath is on the member's volume, which has room for two copies of the database. A restore therefore needs no
	// ephemeral storage, and its resources do not depend on the size of the snapshot.
	stagingPath = etcd.VolumePath + "/restoring"
)

// Restore describes the restore of a snapshot into the volume of a member that has not started yet.
type Restore struct {
	// Ordinal identifies the member.
	Ordinal int
	// Claim is the UID of the member's PVC.
	Claim types.UID
	// From is the snapshot.
	From controlplanev1.RestoreFromSpec
	// History, if set, is a location in which a newer snapshot of a Cluster with this name fails the restore.
	History controlplanev1.SnapshotLocation
	// Storage is the storage ID that the snapshot must have. It is empty for a new cluster, which accepts any snapshot.
	Storage string
	// Quota is the largest database that fits the volume, in bytes.
	Quota int64
	// RevokeTokens removes the join tokens, some of which may have been revoked after the snapshot.
	RevokeTokens bool
	// Now determines the cluster token and the revision bump.
	Now time.Time
}

// Restore returns the Job that restores a snapshot. The data directory is created atomically.
func (b Builder) Restore(r Restore) *batchv1.Job {
	pod, data := b.podLikeEtcd(desired.RoleRestore), corev1.VolumeMount{Name: volumeData, MountPath: etcd.VolumePath}
	pod.ServiceAccountName = r.From.ServiceAccount
	pod.Volumes = append(
		steps.Volumes(r.From.SnapshotLocation),
		steps.ClaimVolume(volumeData, b.Names.EtcdClaim(r.Ordinal)),
	)
	if r.History.Name() != "" {
		b.addLatestCheck(pod, r)
	}
	mounts, dir := []corev1.VolumeMount{data}, steps.SnapshotsPath
	pod.InitContainers = append(pod.InitContainers, b.shared().Step(steps.ContainerRemove, mounts, "--dir="+stagingPath))
	if bucket := r.From.Bucket; bucket.URL != "" {
		dir = stagingPath + "/download"
		pod.InitContainers = append(pod.InitContainers,
			b.shared().Bucket(snapshots.BucketDownload, bucket, mounts, "--volume="+dir, "--snapshot="+r.From.Snapshot))
	}
	file := dir + "/" + r.From.Snapshot
	if archive := file; r.Storage == "" && snapshots.IsArchive(archive) {
		file = stagingPath + "/imported.db"
		pod.InitContainers = append(pod.InitContainers,
			b.shared().Step(steps.ContainerImport, []corev1.VolumeMount{steps.ReadOnlySnapshots(), data},
				"--archive="+archive, "--to="+file, "--etcd-image="+b.shared().EtcdImage, fmt.Sprintf("--quota=%d", r.Quota)))
	}
	member := b.Names.EtcdMember(r.Ordinal)
	peer := etcd.URL(b.Names.EtcdMemberHost(member), etcd.PeerPort)
	pod.InitContainers = append(
		pod.InitContainers,
		b.shared().Etcdutl([]corev1.VolumeMount{steps.ReadOnlySnapshots(), data},
			file, "--data-dir="+stagingPath+"/"+path.Base(etcd.DataDir),
			"--name="+member, "--initial-cluster="+member+"="+peer, "--initial-advertise-peer-urls="+peer,
			// A unique token prevents abandoned members from joining the restored cluster.
			fmt.Sprintf("--initial-cluster-token=%s-%s-%d", b.Names.Namespace, b.Names.Cluster, r.Now.UnixMilli()),
			fmt.Sprintf("--bump-revision=%d", snapshots.RevisionBump(r.From.Snapshot, r.Now)), "--mark-compacted"),
	)
	pod.Containers = []corev1.Container{
		b.shared().Step(steps.ContainerInstall, mounts, "--staging="+stagingPath, "--to="+etcd.DataDir,
			"--storage="+r.Storage, "--snapshot="+r.From.Snapshot, fmt.Sprintf("--quota=%d", r.Quota),
			"--etcd-image="+b.shared().EtcdImage),
	}
	if r.RevokeTokens {
		pod.Containers[0].Args = append(pod.Containers[0].Args, "--revoke-tokens")
	}
	job := b.job(desired.RoleRestore, b.Names.Restore(r.Claim, r.From), steps.RestoreTimeout, pod)
	// The pod runs in place of etcd. With the priority of backups, it would wait for them on full nodes.
	job.Spec.Template.Spec.PriorityClassName = cmp.Or(b.Settings.PriorityClassName, b.Etcd.Spec.PriorityClassName)
	job.Spec.BackoffLimit = new(int32(2))
	job.Spec.TTLSecondsAfterFinished = new(
		int32(steps.RetryDelay.Seconds()),
	) // A failed Job is recreated after it expires.
	return job
}

// addLatestCheck prepends the container that looks for newer snapshots in r.History.
func (b Builder) addLatestCheck(pod *corev1.PodSpec, r Restore) {
	const prefix = "history-"
	check := b.shared().Listing(snapshots.CommandCheckLatest, r.History,
		"--dir="+b.Names.AllSnapshots(), "--snapshot="+r.From.Snapshot)
	if r.History.ClaimName != r.From.ClaimName || r.History.Bucket != r.From.Bucket { // A pod cannot list a claim twice.
		for _, volume := range steps.Volumes(r.History) {
			volume.Name = prefix + volume.Name
			pod.Volumes = append(pod.Volumes, volume)
		}
		for i := range check.VolumeMounts {
			check.VolumeMounts[i].Name = prefix + check.VolumeMounts[i].Name
		}
	}
	pod.InitContainers = slices.Insert(pod.InitContainers, 0, check)
}
