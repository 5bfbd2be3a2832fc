// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// etcdVolumeSize gives the database a quota of 2 GiB, as in clusters made with kubeadm.
const etcdVolumeSize = "5Gi"

// claim is what the StatefulSet makes a volume from. Kubernetes does not let that change, so live keeps its own.
func (e Etcd) claim(live *appsv1.StatefulSet) corev1.PersistentVolumeClaim {
	size := e.Settings.Persistence.Size
	if size.IsZero() {
		size = resource.MustParse(etcdVolumeSize)
	}
	if e.Claim != nil && size.Cmp(sizeOf(e.Claim)) < 0 {
		size = sizeOf(e.Claim) // The volumes have been grown by hand, and the smallest bounds the database.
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
			claim.Spec.Resources.Requests, claim.Spec.StorageClassName = kept.Spec.Resources.Requests, kept.Spec.StorageClassName
		}
	}
	return claim
}

// room is the size of the volume: what is asked for, as soon as the storage has granted it. One that is larger than asked
// for counts as asked, or its arrival would restart etcd.
func (e Etcd) room(template corev1.PersistentVolumeClaim) resource.Quantity {
	if e.Claim == nil {
		return sizeOf(&template)
	}
	if EtcdVolumeResizing(e.Claim) {
		return e.Claim.Status.Capacity[corev1.ResourceStorage]
	}
	return sizeOf(e.Claim)
}

// Larger is a claim as the spec asks for it, when that is more than it is; else nil. A volume never shrinks.
func (e Etcd) ExpandedClaim(claim *corev1.PersistentVolumeClaim) *corev1.PersistentVolumeClaim {
	wanted := e.Settings.Persistence.Size
	if claim.Status.Phase != corev1.ClaimBound || wanted.Cmp(sizeOf(claim)) <= 0 {
		return nil
	}
	larger := claim.DeepCopy()
	larger.Spec.Resources.Requests[corev1.ResourceStorage] = wanted
	return larger
}

// EtcdVolumeGrows tells whether a claim waits for more room. When only the file system is left, it does not: some drivers
// grow that when the volume is mounted again, so the restart for the larger quota is what it waits for.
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
