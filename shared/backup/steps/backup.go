// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// defaultKeep is the default of spec.backup.keep and spec.backup.keepDays.
const defaultKeep = 7

// Retention returns the retention settings with their defaults.
func Retention(settings backupv1.BackupSpec) snapshots.Retention {
	return snapshots.Retention{
		Latest: int(cmp.Or(settings.Keep, defaultKeep)), Days: int(ptr.Deref(settings.KeepDays, defaultKeep)),
	}
}

// RetentionArgs returns the flags of a step that deletes expired snapshots.
func RetentionArgs(retention snapshots.Retention) []string {
	return []string{"--keep=" + strconv.Itoa(retention.Latest), "--keep-days=" + strconv.Itoa(retention.Days)}
}

// WorkMounts returns writable mounts of the snapshots and the scratch volume.
func WorkMounts() []corev1.VolumeMount {
	return []corev1.VolumeMount{{Name: volumeSnapshots, MountPath: SnapshotsPath}, {Name: VolumeWork, MountPath: WorkPath}}
}

// Transfer returns the containers of a backup in the order in which they start. For a bucket, it adds the upload before
// the verification, which then reads a downloaded copy.
func (b Builder) Transfer(
	bucket backupv1.BucketSpec, retention snapshots.Retention, snapshot corev1.Container, verification []corev1.Container,
) []corev1.Container {
	if bucket.URL == "" {
		return append([]corev1.Container{snapshot}, verification...)
	}
	args := []string{"--volume=" + SnapshotsPath, "--work=" + WorkPath}
	upload := b.Bucket(ContainerUpload, bucket, WorkMounts(), args...)
	mark := b.Bucket(ContainerMarkVerified, bucket, WorkMounts(), append(args, RetentionArgs(retention)...)...)
	return slices.Concat([]corev1.Container{snapshot, upload}, verification, []corev1.Container{mark})
}

// SetRunArgs passes the label to the step that names the snapshot, and pinned to the steps with [RetentionArgs].
func SetRunArgs(pod *corev1.PodSpec, label snapshots.Label, pinned []string) {
	var pins []string
	for _, name := range pinned {
		if snapshots.ValidPath(name) {
			pins = append(pins, "--pin="+name)
		}
	}
	isRetention := func(arg string) bool { return strings.HasPrefix(arg, "--keep-days=") }
	for _, containers := range [][]corev1.Container{pod.InitContainers, pod.Containers} {
		for i := range containers {
			switch c := &containers[i]; {
			case c.Name == ContainerSnapshot:
				c.Args = append(slices.Clip(c.Args), "--label="+label.String())
			case isStep(c.Name) && slices.ContainsFunc(c.Args, isRetention):
				c.Args = slices.Concat(c.Args, pins)
			}
		}
	}
}
