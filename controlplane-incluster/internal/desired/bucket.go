// SPDX-License-Identifier: Apache-2.0

package desired

import (
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

const (
	volumeCredentials = "credentials"
	credentialsPath   = "/credentials"

	// KeyEncryption is the entry in the bucket Secret that contains the age keys.
	KeyEncryption = "encryption-key"
)

// snapshotsVolumes returns the snapshot PVC or, for a bucket, a scratch volume and the credentials.
func snapshotsVolumes(location controlplanev1.SnapshotLocation) []corev1.Volume {
	if location.Bucket.URL == "" {
		return []corev1.Volume{{Name: volumeSnapshots, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: location.ClaimName},
		}}}
	}
	return []corev1.Volume{
		emptyDir(volumeSnapshots, corev1.StorageMediumDefault),
		{Name: volumeCredentials, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: location.Bucket.SecretName, DefaultMode: new(int32(0o440)),
			Optional: new(true), // A missing Secret is reported more clearly through the container's secretKeyRef.
		}}},
	}
}

// bucketContainer returns a container that runs a subcommand of the bucket binary.
func bucketContainer(command, image string, bucket controlplanev1.BucketSpec, args ...string) corev1.Container {
	container := helper(command, image, append([]string{
		"--url=" + bucket.URL, "--credentials=" + credentialsPath, "--volume=" + snapshotsPath,
	}, args...)...)
	container.Command = []string{"/bucket", command}
	container.SecurityContext = asEtcdUser()
	container.Resources.Limits = resources("1", "512Mi") // Multipart uploads buffer several parts.
	container.Env = []corev1.EnvVar{{
		Name: snapshots.EnvEncryptionKey,
		ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
			LocalObjectReference: corev1.LocalObjectReference{Name: bucket.SecretName}, Key: KeyEncryption,
		}},
	}}
	container.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeSnapshots, MountPath: snapshotsPath},
		{Name: volumeCredentials, MountPath: credentialsPath, ReadOnly: true},
	}
	return container
}

// listingContainer returns a container for a subcommand that only lists the snapshots in a volume or bucket.
func listingContainer(
	command, image string,
	location controlplanev1.SnapshotLocation,
	args ...string,
) corev1.Container {
	if location.Bucket.URL != "" {
		return bucketContainer(command, image, location.Bucket, append(args, "--timeout=2m")...)
	}
	container := helper(command, image, append(args, "--volume="+snapshotsPath)...)
	container.SecurityContext = asEtcdUser()
	container.VolumeMounts = []corev1.VolumeMount{{Name: volumeSnapshots, MountPath: snapshotsPath, ReadOnly: true}}
	return container
}
