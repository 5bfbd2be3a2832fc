// SPDX-License-Identifier: Apache-2.0

// Package provisioner provisions host directories as PersistentVolumes for the lab's default StorageClass. They are
// `local` volumes, so the kubelet applies fsGroup as it does for cloud disks: a non-root pod without fsGroup cannot
// write to them.
package provisioner

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Name is the provisioner name in the StorageClass and on provisioned volumes.
const Name = "lab.k0smotron.io/directory"

const (
	provisionedBy = "pv.kubernetes.io/provisioned-by"
	// claimProvisioner is the annotation that kube-controller-manager sets on a claim that needs provisioning.
	claimProvisioner = "volume.kubernetes.io/storage-provisioner"
)

// VolumeName returns a deterministic volume name for a claim, which makes provisioning idempotent.
func VolumeName(claim *corev1.PersistentVolumeClaim) string {
	return "pvc-" + string(claim.UID)
}

// NeedsVolume reports whether the claim is waiting for this provisioner.
func NeedsVolume(claim *corev1.PersistentVolumeClaim) bool {
	return claim.Spec.VolumeName == "" && claim.DeletionTimestamp == nil &&
		claim.Annotations[claimProvisioner] == Name
}

// ShouldDelete reports whether the volume belongs to this provisioner, is released, and has the Delete reclaim policy.
func ShouldDelete(volume *corev1.PersistentVolume) bool {
	return volume.Annotations[provisionedBy] == Name && volume.Status.Phase == corev1.VolumeReleased &&
		volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete
}

// BuildVolume returns the PersistentVolume for a claim, backed by directory on node.
func BuildVolume(claim *corev1.PersistentVolumeClaim, node, directory string) *corev1.PersistentVolume {
	filesystem := corev1.PersistentVolumeFilesystem
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{
			Name:        VolumeName(claim),
			Annotations: map[string]string{provisionedBy: Name},
		},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:    corev1.ResourceList{corev1.ResourceStorage: claim.Spec.Resources.Requests[corev1.ResourceStorage]},
			AccessModes: claim.Spec.AccessModes,
			VolumeMode:  &filesystem,
			ClaimRef: &corev1.ObjectReference{
				APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID,
			},
			PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete,
			StorageClassName:              storageClass(claim),
			PersistentVolumeSource:        corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: directory}},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
				NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{
					Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node},
				}}}},
			}},
		},
	}
}

func storageClass(claim *corev1.PersistentVolumeClaim) string {
	if claim.Spec.StorageClassName == nil {
		return ""
	}
	return *claim.Spec.StorageClassName
}
