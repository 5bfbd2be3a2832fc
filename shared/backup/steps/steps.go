// SPDX-License-Identifier: Apache-2.0

// Package steps builds the containers and Jobs that take, check and restore etcd snapshots, and interprets the status of
// their pods. It performs no I/O.
package steps

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Container names. Except for the container that runs etcdutl, they are also the names of the subcommands.
const (
	// ContainerSnapshot takes the snapshot.
	ContainerSnapshot = "snapshot"
	// ContainerVerify verifies the snapshot in a temporary etcd.
	ContainerVerify = "verify"
	// ContainerUpload and ContainerMarkVerified exist only if the backup location is a bucket.
	ContainerUpload       = snapshots.BucketUpload
	ContainerMarkVerified = snapshots.BucketMarkVerified
	// ContainerImport converts a k0s archive to a snapshot.
	ContainerImport = "import-archive"
	// ContainerInstall completes a restore.
	ContainerInstall = "install-data"
	// ContainerPrepare prepares a temporary API server.
	ContainerPrepare = "prepare-verify"
	// ContainerRemove deletes the files of an earlier attempt.
	ContainerRemove = "remove"
	// ContainerMaintain measures and defragments the etcd members on Machines.
	ContainerMaintain = "maintain-etcd"

	containerEtcdutl = "restore"
)

// KeyEncryption is the entry in the bucket Secret that contains the age keys.
const KeyEncryption = "encryption-key"

// Volumes and their mount paths.
const (
	VolumeWork        = "scratch"
	WorkPath          = "/scratch"
	volumeSnapshots   = "snapshots"
	SnapshotsPath     = "/snapshots"
	volumeCredentials = "credentials"
	credentialsPath   = "/credentials"

	// ReportPath is the file that the kubelet copies into the container's termination message.
	ReportPath = "/dev/termination-log"
)

// Builder contains the settings that all containers and Jobs of a cluster share.
type Builder struct {
	// Image is the provider image, which contains the helper commands. EtcdImage contains etcd and etcdutl.
	Image, EtcdImage string
	PullPolicy       corev1.PullPolicy
	Security         *corev1.SecurityContext
	// Settings is spec.jobs.
	Settings backupv1.JobsSpec
}

// Step returns a container that runs a subcommand of the manager binary.
func (b Builder) Step(command string, mounts []corev1.VolumeMount, args ...string) corev1.Container {
	return corev1.Container{
		Name: command, Image: b.Image, Command: []string{"/manager", command}, Args: literal(args), VolumeMounts: mounts,
		Resources: b.stepResources(stepMemory, stepMemoryLimit), SecurityContext: b.Security.DeepCopy(),
		ImagePullPolicy:          b.PullPolicy,
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
	}
}

// literal keeps the kubelet from expanding $(NAME). The key prefix and the storage ID come from a snapshot or a workload
// cluster, and the environment contains the age keys.
func literal(args []string) []string {
	escaped := make([]string, len(args))
	for i, arg := range args {
		escaped[i] = strings.ReplaceAll(arg, "$", "$$")
	}
	return escaped
}

// Etcdutl returns a container that restores a snapshot with the image of etcd.
func (b Builder) Etcdutl(mounts []corev1.VolumeMount, args ...string) corev1.Container {
	container := b.Step(containerEtcdutl, mounts, args...)
	container.Image = b.EtcdImage
	container.Command = []string{"etcdutl", "snapshot", "restore"}
	return container
}

// Bucket returns a container that runs a subcommand of the bucket binary.
func (b Builder) Bucket(
	command string, bucket backupv1.BucketSpec, mounts []corev1.VolumeMount, args ...string,
) corev1.Container {
	container := b.Step(command,
		append([]corev1.VolumeMount{{Name: volumeCredentials, MountPath: credentialsPath, ReadOnly: true}}, mounts...),
		append([]string{"--url=" + bucket.URL, "--credentials=" + credentialsPath}, args...)...)
	container.Command = []string{"/bucket", command}
	return WithAgeKeys(container, bucket.SecretName)
}

// WithAgeKeys gives a container the age keys of a Secret, but none of its other entries. The name may be empty.
func WithAgeKeys(container corev1.Container, secret string) corev1.Container {
	if secret != "" {
		container.Env = append(container.Env, corev1.EnvVar{
			Name: snapshots.EnvEncryptionKey,
			ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
				LocalObjectReference: corev1.LocalObjectReference{Name: secret}, Key: KeyEncryption,
			}},
		})
	}
	return container
}

// Listing returns a container for a subcommand that only lists the snapshots in a volume or bucket.
func (b Builder) Listing(
	command string,
	location backupv1.SnapshotLocation,
	args ...string,
) corev1.Container {
	if location.Bucket.URL != "" {
		return b.Bucket(command, location.Bucket, nil, append(args, "--timeout=2m")...)
	}
	return b.Step(command, []corev1.VolumeMount{ReadOnlySnapshots()}, append(args, "--volume="+SnapshotsPath)...)
}

// ReadOnlySnapshots returns a read-only mount of the snapshots.
func ReadOnlySnapshots() corev1.VolumeMount {
	return corev1.VolumeMount{Name: volumeSnapshots, MountPath: SnapshotsPath, ReadOnly: true}
}

// Volumes returns the snapshot PVC or, for a bucket, a scratch volume and the credentials.
func Volumes(location backupv1.SnapshotLocation) []corev1.Volume {
	if location.Bucket.URL == "" {
		return []corev1.Volume{ClaimVolume(volumeSnapshots, location.ClaimName)}
	}
	credentials := SecretVolume(volumeCredentials, location.Bucket.SecretName)
	credentials.Secret.Optional = new(true) // A missing Secret is reported more clearly through the secretKeyRef.
	return []corev1.Volume{EmptyDir(volumeSnapshots), credentials}
}

// ClaimVolume returns a volume for a PersistentVolumeClaim.
func ClaimVolume(name, claim string) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim},
	}}
}

// SecretVolume returns a volume for a Secret that the group of the pod can read.
func SecretVolume(name, secret string) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: secret, DefaultMode: new(int32(0o440))},
	}}
}

// EmptyDir returns a scratch volume.
func EmptyDir(name string) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}
}
