// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// etcdVolumeSize is the default volume size. It results in a 2 GiB quota, the same as in kubeadm clusters.
const etcdVolumeSize = "5Gi"

// EtcdClaim returns a member's PVC, so that a restore can populate it before the StatefulSet starts.
func (e Etcd) EtcdClaim(ordinal int) *corev1.PersistentVolumeClaim {
	claim := e.claim(nil)
	claim.Namespace, claim.Name = e.Names.Namespace, e.Names.EtcdClaim(ordinal)
	return &claim
}

// claim returns the volume claim template. The template is immutable, so an existing StatefulSet keeps its own,
// including any changes by admission controllers.
func (e Etcd) claim(live *appsv1.StatefulSet) corev1.PersistentVolumeClaim {
	size := e.Settings.Persistence.Size
	if size.IsZero() {
		size = resource.MustParse(etcdVolumeSize)
	}
	if e.Claim != nil && size.Cmp(sizeOf(e.Claim)) < 0 {
		size = sizeOf(e.Claim) // Match manually expanded volumes, because the smallest volume limits the database.
	}
	claim := corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Name: volumeData, Labels: e.Names.Selector(RoleEtcd)},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: size}},
		},
	}
	if class := e.Settings.Persistence.StorageClass; class != "" {
		claim.Spec.StorageClassName = new(class)
	}
	if live != nil {
		for _, kept := range live.Spec.VolumeClaimTemplates {
			claim.Labels, claim.Annotations, claim.Spec = kept.Labels, kept.Annotations, kept.Spec
			claim.Spec.VolumeMode = nil // Including the server's default would cause a write.
		}
	}
	return claim
}

// usableSize returns the requested volume size, or the current capacity during an expansion. Capacity beyond the request
// is ignored; otherwise binding an oversized volume would change the quota and restart etcd.
func (e Etcd) usableSize(template corev1.PersistentVolumeClaim) resource.Quantity {
	if e.Claim == nil {
		return sizeOf(&template)
	}
	if EtcdVolumeResizing(e.Claim) {
		return e.Claim.Status.Capacity[corev1.ResourceStorage]
	}
	return sizeOf(e.Claim)
}

// ExpandedClaim returns a copy of claim with the size from the spec, or nil if claim is unbound or already large enough.
func (e Etcd) ExpandedClaim(claim *corev1.PersistentVolumeClaim) *corev1.PersistentVolumeClaim {
	requested := e.Settings.Persistence.Size
	if claim.Status.Phase != corev1.ClaimBound || requested.Cmp(sizeOf(claim)) <= 0 {
		return nil
	}
	larger := claim.DeepCopy()
	larger.Spec.Resources.Requests[corev1.ResourceStorage] = requested
	return larger
}

// EtcdVolumeResizing reports whether a PVC is waiting for its volume to be expanded. A pending file system resize does not
// count: some drivers perform it only on remount, which happens when etcd restarts with the larger quota.
func EtcdVolumeResizing(claim *corev1.PersistentVolumeClaim) bool {
	granted, has := claim.Status.Capacity[corev1.ResourceStorage]
	return has && granted.Cmp(sizeOf(claim)) < 0 &&
		!slices.ContainsFunc(claim.Status.Conditions, func(c corev1.PersistentVolumeClaimCondition) bool {
			return c.Type == corev1.PersistentVolumeClaimFileSystemResizePending && c.Status == corev1.ConditionTrue
		})
}

func sizeOf(claim *corev1.PersistentVolumeClaim) resource.Quantity {
	return claim.Spec.Resources.Requests[corev1.ResourceStorage]
}
