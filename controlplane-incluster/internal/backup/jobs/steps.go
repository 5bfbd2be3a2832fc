// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Container names. Except for the container that runs etcdutl, they are also the names of the subcommands.
const (
	// ContainerSnapshot takes the snapshot.
	ContainerSnapshot = "snapshot"
	// ContainerVerify verifies the snapshot through a temporary API server.
	ContainerVerify = "verify"
	// ContainerUpload and ContainerMarkVerified exist only if the backup location is a bucket.
	ContainerUpload       = snapshots.BucketUpload
	ContainerMarkVerified = snapshots.BucketMarkVerified
	// ContainerInstall completes a restore.
	ContainerInstall = "install-data"

	containerPrepare = "prepare-verify"
	containerRemove  = "remove"
	containerEtcdutl = "restore"
)

// KeyEncryption is the entry in the bucket Secret that contains the age keys.
const KeyEncryption = "encryption-key"

const (
	volumeSnapshots, snapshotsPath     = "snapshots", "/snapshots"
	volumeCredentials, credentialsPath = "credentials", "/credentials"

	// reportPath is the file that the kubelet copies into the container's termination message.
	reportPath = "/dev/termination-log"
	// rootGroup is the only group of the API server.
	rootGroup = 0
)

// step returns a container that runs a subcommand of the manager binary.
func (b Builder) step(command string, mounts []corev1.VolumeMount, args ...string) corev1.Container {
	return corev1.Container{
		Name: command, Image: b.Image, Command: []string{"/manager", command}, Args: args, VolumeMounts: mounts,
		Resources: b.stepResources(stepMemory, stepMemoryLimit), SecurityContext: b.asEtcdUser(),
		ImagePullPolicy:          desired.MainContainer(b.Etcd).ImagePullPolicy,
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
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

// etcdutlStep returns a container that restores a snapshot with the image of etcd.
func (b Builder) etcdutlStep(mounts []corev1.VolumeMount, args ...string) corev1.Container {
	container, member := b.step(containerEtcdutl, mounts, args...), desired.MainContainer(b.Etcd)
	container.Image = member.Image
	container.Command = []string{"etcdutl", "snapshot", "restore"}
	return container
}

// bucketStep returns a container that runs a subcommand of the bucket binary.
func (b Builder) bucketStep(
	command string, bucket controlplanev1.BucketSpec, mounts []corev1.VolumeMount, args ...string,
) corev1.Container {
	container := b.step(command,
		append([]corev1.VolumeMount{{Name: volumeCredentials, MountPath: credentialsPath, ReadOnly: true}}, mounts...),
		append([]string{"--url=" + bucket.URL, "--credentials=" + credentialsPath}, args...)...)
	container.Command = []string{"/bucket", command}
	container.Env = []corev1.EnvVar{{
		Name: snapshots.EnvEncryptionKey,
		ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
			LocalObjectReference: corev1.LocalObjectReference{Name: bucket.SecretName}, Key: KeyEncryption,
		}},
	}}
	return container
}

// listingStep returns a container for a subcommand that only lists the snapshots in a volume or bucket.
func (b Builder) listingStep(
	command string,
	location controlplanev1.SnapshotLocation,
	args ...string,
) corev1.Container {
	if location.Bucket.URL != "" {
		return b.bucketStep(command, location.Bucket, nil, append(args, "--timeout=2m")...)
	}
	return b.step(command, []corev1.VolumeMount{readOnlySnapshots()}, append(args, "--volume="+snapshotsPath)...)
}

func readOnlySnapshots() corev1.VolumeMount {
	return corev1.VolumeMount{Name: volumeSnapshots, MountPath: snapshotsPath, ReadOnly: true}
}

// snapshotsVolumes returns the snapshot PVC or, for a bucket, a scratch volume and the credentials.
func snapshotsVolumes(location controlplanev1.SnapshotLocation) []corev1.Volume {
	if location.Bucket.URL == "" {
		return []corev1.Volume{claimVolume(volumeSnapshots, location.ClaimName)}
	}
	credentials := secretVolume(volumeCredentials, location.Bucket.SecretName)
	credentials.Secret.Optional = new(true) // A missing Secret is reported more clearly through the secretKeyRef.
	return []corev1.Volume{emptyDir(volumeSnapshots), credentials}
}

func claimVolume(name, claim string) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim},
	}}
}

func secretVolume(name, secret string) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: secret, DefaultMode: new(int32(0o440))},
	}}
}

func emptyDir(name string) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}
}
