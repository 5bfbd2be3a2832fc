// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

// The memory requests of a backup pod add up to 512 MiB plus half the database; see docs/hosted/backup-jobs.md.
const apiServerMemory, etcdMemory = 384 << 20, 64 << 20

func (b Backup) size() steps.Size {
	return steps.Size{Database: b.DatabaseSize, LastSnapshot: b.LastSnapshotSize, Quota: b.Quota}
}

// serverResources keeps the CPU and memory limits of a serving container, which does more with the same data. Its
// ephemeral-storage limit is dropped, because it has no room for a database.
func serverResources(serving corev1.Container, memory int64) corev1.ResourceRequirements {
	result := corev1.ResourceRequirements{Limits: corev1.ResourceList{}, Requests: corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: steps.BytesOf(memory),
	}}
	for name := range result.Requests {
		if limit, set := serving.Resources.Limits[name]; set {
			steps.SetLimit(&result, name, limit)
		}
	}
	return result
}
