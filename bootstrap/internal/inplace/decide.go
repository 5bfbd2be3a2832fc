// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/docs"
)

const (
	responseTimeout = 2 * time.Minute
	// stageTimeout applies to the drain, unless the Machine has its own timeout, and to each later stage.
	stageTimeout = 5 * time.Minute

	seeGuide = "; see " + docs.WorkerUpdateFailed
)

// Reasons of the Events on a Machine.
const (
	eventStarted   = "InPlaceUpdateStarted"
	eventResumed   = "InPlaceUpdateResumed"
	eventAborted   = "InPlaceUpdateAborted"
	eventOverdue   = "InPlaceUpdateOverdue"
	eventCompleted = "InPlaceUpdateCompleted"
	eventOrphan    = "PlanDeleted"
)

// state is one snapshot of an update.
type state struct {
	now                           time.Time
	downloadTimeout, drainTimeout time.Duration
	record                        updateRecord
	controlPlane                  controlPlane
	target                        release
	// diverges and converges report whether the MachineDeployment specifies another release than the Machine, or the
	// same one. Both are false if its release does not apply.
	diverges, converges bool
	// eligibilityErr explains why target cannot be installed in place.
	eligibilityErr error
	// binary is valid unless checksumErr is set.
	binary      autopilot.Binary
	checksumErr error

	node   *corev1.Node
	signal autopilot.Signal
	plan   autopilot.Plan
	// orphanedPlan is true if plan is for a worker that is no longer being updated.
	orphanedPlan bool
	updateConfig string
	// remainingPods lists some of the pods that an overdue drain has not evicted.
	remainingPods []string
}

func (s *state) planTarget() autopilot.Target {
	return autopilot.Target{Role: autopilot.Workers, Name: s.node.Name}
}

// attempt returns the Plan ID and the stage of this worker's current attempt, or "" if there is none.
func (s *state) attempt() (string, autopilot.Stage) {
	switch {
	case s.signal.Owned():
		return s.signal.PlanID, s.record.Advance(s.signal.PlanID, s.signal.Stage, s.now).Stage
	case s.plan.Target == s.planTarget():
		return s.plan.ID, autopilot.Pending
	}
	return "", ""
}

// idPrefix ties a Plan and its signal to the desired release.
func (s *state) idPrefix() string { return autopilot.IDPrefix + s.target.digest() + "-" }

func (s *state) nodeReady() bool {
	return slices.ContainsFunc(s.node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// overdue reports whether the current stage has missed its deadline.
func (s *state) overdue() bool {
	id, stage := s.attempt()
	timeout := map[autopilot.Stage]time.Duration{
		autopilot.Pending: responseTimeout, autopilot.Downloading: s.downloadTimeout, autopilot.Cordoning: s.drainTimeout,
	}[stage]
	return s.record.Advance(id, stage, s.now).IsOverdue(cmp.Or(timeout, stageTimeout), s.now)
}

// removable reports whether the attempt can be discarded. After the binary has been replaced, that requires a running
// k0s that has stopped making progress. In ApplyingUpdate, the binary on disk may differ from the running one.
func (s *state) removable() bool {
	_, stage := s.attempt()
	stalled := s.overdue() && stage != autopilot.ApplyingUpdate
	return stage.Abortable() || s.nodeReady() && (stage == autopilot.Completed || stalled)
}

func (s *state) runsTargetKubernetes() bool {
	return s.node.Status.NodeInfo.KubeletVersion == s.target.version.Kubelet()
}

// planBinary returns a binary that cannot be downloaded if the checksum or the build is unknown. Such a Plan completes
// only if the worker already runs the desired build, which the kubelet does not report. A revert therefore needs no
// checksum.
func (s *state) planBinary() autopilot.Binary {
	binary := s.binary
	if s.checksumErr != nil || s.target.buildUnknown() {
		binary.URL, binary.SHA256 = "http://k0s.invalid/", strings.Repeat("0", 2*sha256.Size)
	}
	return binary
}

type action int

const (
	wait action = iota
	createPlan
	deleteOrphanedPlan
	removeAttempt
	uncordon
	resume
)

// decision is an action and the record that is stored once the action has succeeded.
type decision struct {
	updateRecord

	action action
	// event is the reason of an Event with the record's message, or "".
	event string
}

func (d decision) with(a action, event, message string) decision {
	d.action, d.event, d.Message = a, event, message
	return d
}

// decide returns the next step of an update.
func decide(s *state) decision {
	d := decision{updateRecord: s.record}
	id, stage := s.attempt()
	if target := s.target.digest(); d.Target != target {
		d.Progress, d.DownloadFailed = d.WithTarget(target), false
	}
	if id != "" && d.IsBehind(id, stage) {
		d.Progress, d.Overdue = d.Advance(id, stage, s.now), false
	}
	if d.Phase == aborting && !s.removable() { // k0s has replaced the binary in the meantime.
		d.Phase = ""
	}
	switch {
	case d.Phase == done:
		if d.Diverged && s.converges {
			d.Phase = ""
		}
		return d
	case d.Phase != "":
		return cleanUp(s, d)
	case id == "":
		return start(s, d)
	}
	return follow(s, d)
}

// cleanUp removes the Plan and the signal, and reverts the cordon of an aborted attempt.
func cleanUp(s *state, d decision) decision {
	switch id, _ := s.attempt(); {
	case id != "":
		d.action = removeAttempt
	case d.Phase == finishing:
		d.Phase, d.event = done, eventCompleted
	case d.Stage.Cordons() && s.node.Spec.Unschedulable:
		d.action = uncordon
	default:
		d.Phase, d.Progress = "", d.End()
	}
	return d
}

func start(s *state, d decision) decision {
	d.Progress = d.End()
	if s.orphanedPlan {
		return d.with(deleteOrphanedPlan, eventOrphan,
			"deleted the autopilot Plan for Node "+s.plan.Target.Name+", which is no longer being updated")
	}
	if message := cmp.Or(specBlocker(s), binaryBlocker(s, d), clusterBlocker(s)); message != "" {
		return d.with(wait, "", message)
	}
	if s.now.Before(d.RetryAt) {
		return d.with(wait, "", d.Failure)
	}
	return d.with(createPlan, eventStarted, progressMessage(s, d, "created an autopilot Plan"))
}

// specBlocker includes the version skew, because Cluster API runs its preflight checks only for new Machines.
func specBlocker(s *state) string {
	plane := s.controlPlane
	switch {
	case plane.optInErr != nil:
		return plane.optInErr.Error() + "; enable in-place updates, or delete the Machine to replace it"
	case s.eligibilityErr != nil:
		return s.eligibilityErr.Error() + "; correct the MachineDeployment, or delete the Machine to replace it"
	case plane.running.IsZero() || !plane.running.SameKubernetes(plane.desired):
		return "waiting for the control plane to run " + plane.desired.Kubernetes()
	case plane.running.Minor() < s.target.version.Minor():
		return fmt.Sprintf("the control plane runs %s, which is older than %s; upgrade the control plane, or revert the "+
			"MachineDeployment", plane.running.Kubernetes(), s.target.version.Kubernetes())
	}
	return ""
}

// binaryBlocker allows one attempt without a download if the worker may already run the release; see planBinary.
func binaryBlocker(s *state, d decision) string {
	switch {
	case errors.Is(s.checksumErr, autopilot.ErrLookupPending):
		return s.checksumErr.Error()
	case s.runsTargetKubernetes() && !d.DownloadFailed:
		return ""
	case s.checksumErr != nil:
		return "a checksum is required in the MachineDeployment's template: " + s.checksumErr.Error()
	case s.target.buildUnknown():
		return "a build number is required because downloadURL does not contain {version}; set k0sBuild in the " +
			"MachineDeployment's template to N, where `k0s version` of that binary prints " + s.target.version.Kubelet() + ".N"
	}
	return ""
}

func clusterBlocker(s *state) string {
	switch {
	case s.plan.Foreign():
		return fmt.Sprintf("the workload cluster has an autopilot Plan that k0smotron did not create (state %q); when it "+
			"has finished, run `kubectl delete plans.autopilot.k0sproject.io autopilot` in that cluster", s.plan.State)
	case s.plan.Exists:
		return "waiting for the update of " + s.plan.Target.Name
	case s.updateConfig != "":
		return "the autopilot UpdateConfig " + s.updateConfig + " also updates k0s; delete it in the workload cluster"
	case s.signal.Stage.Active():
		return fmt.Sprintf("Node %s is in stage %s of another autopilot Plan", s.node.Name, s.signal.Stage) + seeGuide
	case !s.nodeReady():
		return "Node " + s.node.Name + " is not ready; repair it, or delete the Machine to replace it"
	case s.node.Spec.Unschedulable:
		return "Node " + s.node.Name + " is cordoned, and autopilot would uncordon it; uncordon it to start the update"
	}
	return ""
}

// follow evaluates the current attempt.
func follow(s *state, d decision) decision {
	id, stage := s.attempt()
	desired := strings.HasPrefix(id, s.idPrefix())
	if !desired && s.removable() {
		d.Phase = aborting
		return d.with(wait, eventAborted, "discarding the current attempt because the desired release has changed")
	}
	if failure := attemptFailure(s, stage); failure != "" {
		d.Phase, d.DownloadFailed = aborting, d.DownloadFailed || stage != autopilot.Pending
		d.Progress = d.Fail(failure+". The worker is unchanged, and the update is retried"+seeGuide, s.now)
		return d.with(wait, eventAborted, d.Failure)
	}
	switch {
	case desired && s.nodeReady() && stage == autopilot.Completed && s.runsTargetKubernetes():
		d.Phase, d.Diverged = finishing, s.diverges
		return d.with(wait, "", "Node "+s.node.Name+" runs k0s "+s.target.version.Release())
	case (desired || stage == autopilot.ApplyingUpdate) && s.nodeReady() && s.signal.Interrupted(s.now):
		return d.with(resume, eventResumed, "repeating the update, which was interrupted in stage "+string(stage))
	case !s.overdue():
		return d.with(wait, "", progressMessage(s, d, "stage "+string(stage)))
	case d.Overdue:
		return d.with(wait, "", overdueMessage(s, stage))
	}
	d.Overdue = true
	return d.with(wait, eventOverdue, overdueMessage(s, stage))
}

func progressMessage(s *state, d decision, progress string) string {
	message := "installing k0s " + s.target.version.Release() + ": " + progress
	if d.Failure != "" && d.Stage != autopilot.Cordoning && d.Stage.Abortable() {
		message += ". Previous attempt: " + d.Failure
	}
	return message
}

// attemptFailure describes a failure before the drain, or returns "".
func attemptFailure(s *state, stage autopilot.Stage) string {
	switch {
	case stage.Failed():
		return "the download failed, stalled or had a different checksum; check downloadURL and downloadOptions.checksums " +
			"of the MachineDeployment's template, and `journalctl -u k0sworker` on the machine"
	case stage == autopilot.Downloading && s.overdue():
		return fmt.Sprintf("the download took more than %s; use a closer mirror, or raise both the kubelet's "+
			"nodeStatusReportFrequency and --download-timeout of the extension", s.downloadTimeout)
	case stage != autopilot.Pending:
		return ""
	case s.plan.Target == s.planTarget() && s.plan.Failed():
		return strings.TrimSpace("k0s rejected the Plan with state " + s.plan.State + " " + s.plan.Description)
	case !s.overdue():
		return ""
	case s.signal.Owned():
		return "autopilot on Node " + s.node.Name + " did not respond; if the worker started before autopilot was " +
			"enabled, run `systemctl restart k0sworker` on the machine, or delete the Machine to replace it"
	}
	return "the control plane did not process the Plan; check that it is available and that autopilot is enabled"
}

// overdueMessage describes a stage that is not aborted. The Plan remains, so no other node is updated.
func overdueMessage(s *state, stage autopilot.Stage) string {
	switch {
	case stage == autopilot.Cordoning:
		return fmt.Sprintf("the drain of Node %s has timed out (remaining pods: %s); check the PodDisruptionBudgets of "+
			"these pods, or revert the MachineDeployment to cancel the update",
			s.node.Name, cmp.Or(strings.Join(s.remainingPods, ", "), "none"))
	case !s.nodeReady():
		return fmt.Sprintf("Node %s is not ready in stage %s; check the machine's power and `journalctl -u k0sworker`. If "+
			"k0s does not start, correct the MachineDeployment and delete the Machine", s.node.Name, stage) + seeGuide
	}
	return fmt.Sprintf("Node %s is ready but has not confirmed k0s %s (stage %s); correct the MachineDeployment if "+
		"downloadURL is unreachable or serves another build, or delete the Machine",
		s.node.Name, s.signal.Version, stage) + seeGuide
}
