// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

// The measurements behind these values are in docs/hosted/backup-jobs.md.
const (
	mebibyte = 1 << 20

	// The memory requests of a backup pod add up to 512 MiB plus half the database.
	apiServerMemory, etcdMemory, stepMemory = 384 * mebibyte, 64 * mebibyte, 64 * mebibyte
	// stepMemoryLimit leaves room for the buffers of a multipart upload.
	stepMemoryLimit = 512 * mebibyte
	// baseDisk is for the components that k0s unpacks, the write-ahead log of etcd and the container logs.
	baseDisk = 640 * mebibyte
	// diskHeadroom is the ratio of the limit to the request, because the database can grow before the pod starts.
	diskHeadroom = 3
)

func bytesOf(size int64) resource.Quantity {
	return *resource.NewQuantity((size+mebibyte-1)/mebibyte*mebibyte, resource.BinarySI)
}

// stepResources has limits because a ResourceQuota may require them, and a LimitRange may default them too low.
func (b Builder) stepResources(request, limit int64) corev1.ResourceRequirements {
	return b.withUserResources(corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: bytesOf(request)},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: bytesOf(limit)},
	})
}

// verifyResources requests the part of the pod's memory that depends on the database. Kubernetes schedules and evicts
// by the sum for the pod, and the limits of the other containers may not allow a larger request.
func (b Builder) verifyResources(backup Backup) corev1.ResourceRequirements {
	expected, largest := backup.sizes()
	return b.stepResources(stepMemory+expected/2, max(stepMemoryLimit, stepMemory+largest/2))
}

// serverResources keeps the CPU and memory limits of a serving container, which does more with the same data. Its
// ephemeral-storage limit is dropped, because it has no room for a database.
func serverResources(serving corev1.Container, memory int64) corev1.ResourceRequirements {
	result := corev1.ResourceRequirements{Limits: corev1.ResourceList{}, Requests: corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: bytesOf(memory),
	}}
	for name := range result.Requests {
		if limit, set := serving.Resources.Limits[name]; set {
			setLimit(&result, name, limit)
		}
	}
	return result
}

// addDisk reserves the pod's emptyDir volumes. The kubelet compares them with the sum of all limits in the pod, so
// without an explicit limit, that of a sidecar or a LimitRange would evict the pod.
func (b Backup) addDisk(to *corev1.ResourceRequirements) {
	copies := int64(1)
	if b.Settings.Bucket.URL != "" {
		copies = 2 // The downloaded snapshot and the restored database.
	}
	expected, largest := b.sizes()
	request := baseDisk + copies*expected
	to.Requests[corev1.ResourceEphemeralStorage] = bytesOf(request)
	to.Limits[corev1.ResourceEphemeralStorage] = bytesOf(max(diskHeadroom*request, baseDisk+copies*largest))
}

// sizes returns the database size for requests and the size that limits must allow, in bytes.
func (b Backup) sizes() (expected, largest int64) {
	expected = min(max(0, b.DatabaseSize, b.LastSnapshotSize), etcd.MaxQuota)
	if b.DatabaseSize > 0 {
		return expected, expected
	}
	return expected, max(expected, b.Quota)
}

// withUserResources applies spec.jobs.resources, and adjusts the defaults that would conflict with them.
func (b Builder) withUserResources(result corev1.ResourceRequirements) corev1.ResourceRequirements {
	for name, request := range b.Settings.Resources.Requests {
		result.Requests[name] = request
		if limit, set := result.Limits[name]; set && limit.Cmp(request) < 0 {
			result.Limits[name] = request
		}
	}
	for name, limit := range b.Settings.Resources.Limits {
		if _, set := result.Requests[name]; !set && name == corev1.ResourceEphemeralStorage {
			result.Requests[name] = bytesOf(0) // Otherwise Kubernetes would reserve the whole limit.
		}
		setLimit(&result, name, limit)
	}
	return result
}

func setLimit(requirements *corev1.ResourceRequirements, name corev1.ResourceName, limit resource.Quantity) {
	requirements.Limits[name] = limit
	if limit.Cmp(requirements.Requests[name]) < 0 {
		requirements.Requests[name] = limit
	}
}
