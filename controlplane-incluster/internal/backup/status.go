// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// attempt is the result of one backup pod, or of a Job that cannot create its pod.
type attempt struct {
	job string
	// snapshot has no name until the snapshot is stored in the backup location.
	snapshot controlplanev1.SnapshotStatus
	verified bool
	// failure explains why the snapshot could not be taken or verified.
	failure string
}

// attempts returns the attempts for the current backup location, oldest first.
func attempts(s *state.State) []attempt {
	var all []attempt
	for _, pod := range s.Backup.Pods {
		if pod.Annotations[contract.SnapshotsAnnotation] == s.ControlPlane.Spec.Backup.Name() {
			all = append(all, attemptOf(&pod))
		}
	}
	for _, job := range s.Backup.PendingJobs {
		if job.Warning != "" {
			failure := "Job " + job.Name + " cannot create its pod: " + job.Warning + "; fix the cause, then delete the Job"
			all = append(all, attempt{job: job.Name, failure: failure})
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
	result, info := attempt{job: jobOf(pod).Name}, snapshots.Info{}
	if exit := succeeded[desired.ContainerSnapshot]; exit != nil && !unfinished(desired.ContainerUpload) &&
		json.Unmarshal([]byte(exit.Message), &info) == nil {
		// Use the API server's clock, because the clocks of Nodes may differ.
		result.snapshot = controlplanev1.SnapshotStatus{
			Name: info.Name,
			Size: roundUpToMiB(info.Size),
			Time: pod.CreationTimestamp,
		}
	}
	result.verified = succeeded[desired.ContainerVerify] != nil && !unfinished(desired.ContainerMarkVerified)
	problem := state.PodProblem(pod)
	if !result.verified && pod.DeletionTimestamp.IsZero() && (problem != "" || pod.Status.Phase == corev1.PodFailed) {
		result.failure = "the backup pod " + cmp.Or(problem, "failed")
	}
	return result
}

func roundUpToMiB(size int64) resource.Quantity {
	const mebibyte = 1 << 20
	return *resource.NewQuantity((size+mebibyte-1)/mebibyte*mebibyte, resource.BinarySI)
}

// lastFailure returns a message suffix for the failure of the latest attempt, or "".
func lastFailure(s *state.State) string {
	if all := attempts(s); len(all) > 0 && all[len(all)-1].failure != "" {
		return ": " + all[len(all)-1].failure
	}
	return ""
}

// Status returns status.backup. It retains snapshots whose pods were deleted, until a different location is configured.
func Status(s *state.State) controlplanev1.BackupStatus {
	status := s.ControlPlane.Status.Backup
	if location := s.ControlPlane.Spec.Backup.Name(); location != "" && location != status.Location {
		status = controlplanev1.BackupStatus{Location: location}
	}
	for _, a := range attempts(s) {
		if a.snapshot.Name == "" {
			continue
		}
		if !a.snapshot.Time.Before(&status.LastSnapshot.Time) {
			status.LastSnapshot = a.snapshot
		}
		if a.verified && !a.snapshot.Time.Before(&status.LastVerified.Time) {
			status.LastVerified = a.snapshot
		}
	}
	status.UnverifiedSince = unverifiedSince(s, status)
	return status
}

// unverifiedSince returns the first scheduled time after the last verified snapshot, or the zero time.
func unverifiedSince(s *state.State, status controlplanev1.BackupStatus) metav1.Time {
	if s.Backup.CronJob == nil || s.ScaledToZero() {
		return metav1.Time{}
	}
	switch scheduled := s.Backup.CronJob.Status.LastScheduleTime; {
	case scheduled == nil || !status.LastVerified.Time.Before(scheduled):
		return metav1.Time{}
	case status.LastVerified.Time.Before(&status.UnverifiedSince):
		return status.UnverifiedSince
	default:
		return *scheduled
	}
}

// BackedUp evaluates the BackedUp condition. An invalid schedule is reported through the plan instead.
func BackedUp(s *state.State, p *plan.Plan) conditions.Result {
	settings, status := s.ControlPlane.Spec.Backup, Status(s)
	switch due := status.UnverifiedSince; {
	case settings.Name() == "":
		return conditions.Absent()
	case settings.Schedule != "" && s.Backup.CronJob == nil && !revisionStable(s, p):
		return conditions.Unknown(controlplanev1.WaitingReason,
			"Scheduled backups start when a control plane pod is ready and no rollout is in progress")
	case !due.IsZero() && !s.Now.Before(due.Add(desired.BackupTimeout)):
		return conditions.False(controlplanev1.NoSnapshotReason, "No backup has succeeded since the one scheduled for "+
			due.UTC().Format(time.RFC3339)+lastFailure(s)+"; check the Events of CronJob "+s.Backup.CronJob.Name+" and its Jobs")
	}
	return latestResult(attempts(s), status)
}

func latestResult(all []attempt, status controlplanev1.BackupStatus) conditions.Result {
	isLatest := func(a attempt) bool { return a.snapshot.Name == status.LastSnapshot.Name }
	for _, a := range slices.Backward(all) {
		switch {
		case a.verified && isLatest(a):
			return conditions.True(controlplanev1.SnapshotVerifiedReason, "")
		case a.failure != "" && a.snapshot.Name != "":
			return conditions.False(controlplanev1.SnapshotNotVerifiedReason,
				"Snapshot "+a.snapshot.Name+" was taken but could not be verified: "+a.failure)
		case a.failure != "":
			return conditions.False(controlplanev1.NoSnapshotReason, "Cannot take a snapshot: "+a.failure)
		}
	}
	switch verifying := slices.ContainsFunc(all, isLatest); {
	case status.LastVerified.Name != status.LastSnapshot.Name && !verifying:
		return conditions.False(
			controlplanev1.SnapshotNotVerifiedReason,
			"Snapshot "+status.LastSnapshot.Name+" was never verified",
		)
	case status.LastVerified.Name == "":
		return conditions.Unknown(controlplanev1.WaitingReason, "Waiting for the first verified snapshot")
	}
	return conditions.True(controlplanev1.SnapshotVerifiedReason, "")
}
