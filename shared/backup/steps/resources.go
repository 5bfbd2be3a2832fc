// SPDX-License-Identifier: Apache-2.0

package steps

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// The measurements behind these values are in docs/hosted/backup-jobs.md.
const (
	mebibyte = 1 << 20

	// maxDatabase is the largest database that etcd recommends.
	maxDatabase = 8 << 30
	stepMemory  = 64 * mebibyte
	// stepMemoryLimit leaves room for the buffers of a multipart upload.
	stepMemoryLimit = 512 * mebibyte
	// baseDisk is for the components that k0s unpacks, the write-ahead log of etcd and the container logs.
	baseDisk = 640 * mebibyte
	// diskHeadroom is the ratio of the limit to the request, because the database can grow before the pod starts.
	diskHeadroom = 3
)

// Size contains the sizes of the database, its last snapshot and its quota in bytes, or 0 if they are unknown.
type Size struct{ Database, LastSnapshot, Quota int64 }

// BytesOf rounds a size up to MiB.
func BytesOf(size int64) resource.Quantity {
	return *resource.NewQuantity((size+mebibyte-1)/mebibyte*mebibyte, resource.BinarySI)
}

// stepResources has limits because a ResourceQuota may require them, and a LimitRange may default them too low.
func (b Builder) stepResources(request, limit int64) corev1.ResourceRequirements {
	return b.WithUserResources(corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: BytesOf(request)},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: BytesOf(limit)},
	})
}

// VerifyResources requests the part of the pod's memory that depends on the database. Kubernetes schedules and evicts
// by the sum for the pod, and the limits of the other containers may not allow a larger request.
func (b Builder) VerifyResources(size Size) corev1.ResourceRequirements {
	expected, largest := size.sizes()
	return b.stepResources(stepMemory+expected/2, max(stepMemoryLimit, stepMemory+largest/2))
}

// AddDisk reserves the pod's emptyDir volumes. The kubelet compares them with the sum of all limits in the pod, so
// without an explicit limit, that of a sidecar or a LimitRange would evict the pod.
func (s Size) AddDisk(to *corev1.ResourceRequirements, location backupv1.SnapshotLocation) {
	copies := int64(1)
	if location.Bucket.URL != "" {
		copies = 2 // The downloaded snapshot and the restored database.
	}
	expected, largest := s.sizes()
	request := baseDisk + copies*expected
	to.Requests[corev1.ResourceEphemeralStorage] = BytesOf(request)
	to.Limits[corev1.ResourceEphemeralStorage] = BytesOf(max(diskHeadroom*request, baseDisk+copies*largest))
}

// sizes returns the database size for requests and the size that limits must allow, in bytes.
func (s Size) sizes() (expected, largest int64) {
	expected = min(max(0, s.Database, s.LastSnapshot), maxDatabase)
	if s.Database > 0 {
		return expected, expected
	}
	return expected, max(expected, s.Quota)
}

// WithUserResources applies spec.jobs.resources, and adjusts the defaults that would conflict with them.
func (b Builder) WithUserResources(result corev1.ResourceRequirements) corev1.ResourceRequirements {
	for name, request := range b.Settings.Resources.Requests {
		result.Requests[name] = request
		if limit, set := result.Limits[name]; set && limit.Cmp(request) < 0 {
			result.Limits[name] = request
		}
	}
	for name, limit := range b.Settings.Resources.Limits {
		if _, set := result.Requests[name]; !set && name == corev1.ResourceEphemeralStorage {
			result.Requests[name] = BytesOf(0) // Otherwise Kubernetes would reserve the whole limit.
		}
		SetLimit(&result, name, limit)
	}
	return result
}

// SetLimit sets a limit, and lowers the request if it is higher.
func SetLimit(requirements *corev1.ResourceRequirements, name corev1.ResourceName, limit resource.Quantity) {
	requirements.Limits[name] = limit
	if limit.Cmp(requirements.Requests[name]) < 0 {
		requirements.Requests[name] = limit
	}
}
