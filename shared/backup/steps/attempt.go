// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Attempt is the result of one backup pod.
type Attempt struct {
	// Snapshot has no name until the snapshot is stored in the backup location.
	Snapshot snapshots.Info
	Verified bool
	// Failure explains why the snapshot could not be taken or verified.
	Failure string
}

// AttemptOf returns the result of a backup pod.
func AttemptOf(pod *corev1.Pod) Attempt {
	succeeded := map[string]*corev1.ContainerStateTerminated{}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if exit := status.State.Terminated; exit != nil && exit.ExitCode == 0 {
			succeeded[status.Name] = exit
		}
	}
	// The upload and mark-verified containers only exist for buckets.
	unfinished := func(name string) bool {
		return succeeded[name] == nil && slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers),
			func(c corev1.Container) bool { return c.Name == name })
	}
	result := Attempt{}
	if exit := succeeded[ContainerSnapshot]; exit != nil && !unfinished(ContainerUpload) {
		var err error
		if result.Snapshot, err = snapshots.InfoFormat().Decode(exit.Message); err != nil {
			return Attempt{Failure: err.Error()}
		}
	}
	result.Verified = result.Snapshot.Name != "" &&
		succeeded[ContainerVerify] != nil && !unfinished(ContainerMarkVerified)
	problem := PodProblem(pod)
	if !result.Verified && pod.DeletionTimestamp.IsZero() && (problem != "" || pod.Status.Phase == corev1.PodFailed) {
		result.Failure = "the backup pod " + cmp.Or(problem, "failed")
	}
	return result
}
