// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Admission policies commonly require the fields in this file, and spec.patches cannot set them for Jobs.

// limitEmptyDirs limits each volume to the ephemeral storage of the whole pod.
func limitEmptyDirs(pod *corev1.PodSpec) {
	var total int64
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		total += container.Resources.Limits.StorageEphemeral().Value()
	}
	for _, volume := range pod.Volumes {
		if dir := volume.EmptyDir; dir != nil && dir.SizeLimit == nil && dir.Medium == corev1.StorageMediumDefault {
			dir.SizeLimit = new(BytesOf(max(baseDisk, total)))
		}
	}
}

// addProbes adds probes that would start only after the Job's deadline. The pod is therefore never ready, which also
// keeps it out of Services that select the user's labels.
func addProbes(container *corev1.Container, deadline time.Duration) {
	probe := func(period int32) *corev1.Probe {
		return &corev1.Probe{
			ProbeHandler:        corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"/manager", "--help"}}},
			InitialDelaySeconds: int32(deadline.Seconds()), PeriodSeconds: period,
		}
	}
	container.ReadinessProbe, container.LivenessProbe = probe(10), probe(60) // Some policies reject identical probes.
}
