// SPDX-License-Identifier: Apache-2.0

package desired

import (
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

const (
	volumeCredentials = "credentials"
	credentialsPath   = "/credentials"

	// keyEncryption is that of the Secret with which snapshots are encrypted.
	keyEncryption = "encryption-key"
)

// snapshotsVolumes are the volume with the snapshots, and what a bucket needs. Of a bucket a pod sees only what it was asked for.
func snapshotsVolumes(place controlplanev1.SnapshotLocation) []corev1.Volume {
	if place.Bucket.URL == "" {
		return []corev1.Volume{{Name: volumeSnapshots, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: place.ClaimName},
		}}}
	}
	return []corev1.Volume{
		emptyDir(volumeSnapshots, corev1.StorageMediumDefault),
		{Name: volumeCredentials, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: place.Bucket.SecretName, DefaultMode: new(int32(0o440)),
			Optional: new(true), // The variable below says what is missing.
		}}},
	}
}

// bucketContainer runs a subcommand with the bucket.
func bucketContainer(command, image string, bucket controlplanev1.BucketSpec, args ...string) corev1.Container {
	container := helper(command, image, append([]string{
		"--url=" + bucket.URL, "--credentials=" + credentialsPath, "--volume=" + snapshotsPath,
	}, args...)...)
	container.Command = []string{"/bucket", command}
	container.SecurityContext = asEtcd()
	container.Resources.Limits = resources("1", "512Mi") // Parts are sent side by side.
	container.Env = []corev1.EnvVar{{
		Name: snapshots.EnvEncryptionKey,
		ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
			LocalObjectReference: corev1.LocalObjectReference{Name: bucket.SecretName}, Key: keyEncryption,
		}},
	}}
	container.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeSnapshots, MountPath: snapshotsPath},
		{Name: volumeCredentials, MountPath: credentialsPath, ReadOnly: true},
	}
	return container
}
