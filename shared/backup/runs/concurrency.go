// SPDX-License-Identifier: Apache-2.0

package runs

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

// stallTimeout is how long a Job without a running step keeps a slot that another cluster is waiting for.
const stallTimeout = 5 * time.Minute

// shareTimeout is how long a namespace keeps an additional slot while another namespace is waiting without any.
const shareTimeout = 15 * time.Minute

// exceedsShare reports whether a slow or hanging Job must return its slot.
func (d *decider) exceedsShare() bool {
	run := d.Catalog.Run
	return d.Now.Sub(run.Started.Time) >= shareTimeout && d.slots.Starves(d.Cluster)
}

// admit reports whether the run may create its Job. If not, it records the cause.
func (d *decider) admit(run catalog.Run) bool {
	c := &d.Catalog
	if c.Waiting = d.competingRestore(); c.Waiting == "" {
		c.Waiting = d.slots.Acquire(c.Slot(d.Cluster, run), d.Now)
		d.Queued = c.Waiting != ""
	}
	return c.Waiting == ""
}

// heldSlot returns the queue entry of the Job that is running after the decision has been applied.
func (d *decider) heldSlot() queue.Job {
	running := d.Job != nil && d.Job.DeletionTimestamp.IsZero() && d.Job.Status.Succeeded == 0 && !steps.Failed(d.Job)
	if !running && !d.JobUnknown && d.CreateJob == nil {
		return queue.Job{Cluster: d.Cluster}
	}
	return d.Catalog.Slot(d.Cluster, d.Catalog.Unfinished())
}

// exclusiveClaim returns the name of the backup claim if only one node can mount it, or "".
func (d *decider) exclusiveClaim() string {
	if d.Claim == nil || slices.Contains(d.Claim.Spec.AccessModes, corev1.ReadWriteMany) {
		return ""
	}
	return d.settings.ClaimName
}

// competingRestore names a restore that the cluster's Job would keep from mounting the backup claim, or returns "".
func (d *decider) competingRestore() string {
	claim := d.exclusiveClaim()
	for _, pod := range d.RestorePods {
		mounts := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim
		})
		if !mounts || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		// A ReadWriteOnce claim does not affect scheduling, so an unschedulable restore must not block backups.
		node := pod.Spec.NodeName
		otherNode := node != "" && (len(d.Pods) == 0 || d.Pods[len(d.Pods)-1].Spec.NodeName != node)
		if otherNode || slices.Contains(d.Claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
			return "restore Job " + steps.JobOf(&pod).Name + " has priority for PersistentVolumeClaim " + claim
		}
	}
	return ""
}

// stalled reports whether no step of the run has been running for stallTimeout, as with an unschedulable pod.
func (d *decider) stalled() bool {
	if d.Job != nil && len(d.Pods) == 0 && steps.StartProblem(d.Job, d.JobWarning) == "" {
		return false // The Job controller is about to replace an evicted pod.
	}
	limit := d.Now.Add(-stallTimeout)
	return !d.Catalog.Run.Started.After(limit) &&
		!slices.ContainsFunc(d.Pods, func(pod corev1.Pod) bool { return progressedSince(&pod, limit) })
}

// progressedSince reports whether the pod was created, or ran a step, after a given time.
func progressedSince(pod *corev1.Pod, since time.Time) bool {
	own := steps.OnlySteps(pod).Status
	for _, status := range slices.Concat(own.InitContainerStatuses, own.ContainerStatuses) {
		if exit := status.State.Terminated; status.State.Running != nil || exit != nil && exit.FinishedAt.After(since) {
			return true
		}
	}
	return pod.CreationTimestamp.After(since)
}
