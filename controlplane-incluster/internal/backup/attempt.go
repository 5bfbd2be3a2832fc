// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// attempt is the result of one backup pod.
type attempt struct {
	// snapshot has no name until the snapshot is stored in the backup location.
	snapshot snapshots.Info
	verified bool
	// failure explains why the snapshot could not be taken or verified.
	failure string
}

// attempts returns the attempts to take the final snapshot of a move, oldest first.
func attempts(s *state.State) []attempt {
	var all []attempt
	for _, pod := range s.Backup.Pods {
		if s.K0s.Deployment != nil && jobOf(&pod).Name == MoveJobName(s) {
			all = append(all, attemptOf(&pod))
		}
	}
	return all
}

func attemptOf(pod *corev1.Pod) attempt {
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
	result := attempt{}
	if exit := succeeded[jobs.ContainerSnapshot]; exit != nil && !unfinished(jobs.ContainerUpload) {
		var err error
		if result.snapshot, err = snapshots.InfoFormat().Decode(exit.Message); err != nil {
			return attempt{failure: err.Error()}
		}
	}
	result.verified = result.snapshot.Name != "" &&
		succeeded[jobs.ContainerVerify] != nil && !unfinished(jobs.ContainerMarkVerified)
	problem := podProblem(pod)
	if !result.verified && pod.DeletionTimestamp.IsZero() && (problem != "" || pod.Status.Phase == corev1.PodFailed) {
		result.failure = "the backup pod " + cmp.Or(problem, "failed")
	}
	return result
}

// lastFailure returns a message suffix for the failure of the latest attempt, or "".
func lastFailure(s *state.State) string {
	if problem := startProblem(s.Backup.MoveJob, s.Backup.JobWarning); problem != "" {
		return ": " + problem
	}
	if all := attempts(s); len(all) > 0 && all[len(all)-1].failure != "" {
		return ": " + all[len(all)-1].failure
	}
	return ""
}
