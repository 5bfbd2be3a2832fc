// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// This file follows an in-place update that has started. Before the binary swap, an update is canceled if it fails,
// exceeds the stage timeout, is no longer desired or has become unsafe. After the swap, only the running version
// and the health of the controller determine the outcome.

// updatePollInterval is the requeue delay during an update, because Plans, Nodes and leases are not watched.
const updatePollInterval = 5 * time.Second

// swapGracePeriod is how long a controller can appear healthy with the old version during a normal swap and restart.
const swapGracePeriod = time.Minute

const k0sLogAdvice = "run journalctl -u k0scontroller on the machine"

// advanceUpdates precedes the checks that can block the control plane, because autopilot continues regardless of them.
func advanceUpdates(p *plan) *Action {
	if !p.Updates.Observed {
		return nil
	}
	for i := range p.Machines {
		if action := p.advanceUpdate(&p.Machines[i]); action != nil {
			return action
		}
	}
	own := p.Updates.Plan
	owned := p.HasClusterUID && own.Target.Role == autopilot.Controllers
	if owned && !slices.ContainsFunc(p.machines, func(m *state.Machine) bool {
		return m.Update.Record.InProgress() && m.Update.Record.ID == own.ID
	}) {
		return &Action{
			Kind: DeletePlan, Reason: ReasonUpdateCanceled,
			Message: "Deleting the autopilot Plan for " + own.Target.Name + " because that Machine is no longer being updated",
		}
	}
	return nil
}

func (p *plan) advanceUpdate(m *state.Machine) *Action {
	switch u := &m.Update; {
	case hasNewStage(m):
		return p.recordStage(m)
	case u.Record.InProgress() && u.Record.Stage.Abortable():
		return p.advanceBeforeSwap(m)
	case u.Record.InProgress():
		return p.advanceAfterSwap(m)
	case u.Signal.Owned() && (u.Signal.Stage.Abortable() || !u.Signal.Stage.Active()):
		action := memberAction(RemoveSignal, m, ReasonUpdateCanceled,
			"Removing the autopilot signal of Machine "+m.Name+" because the Machine is not being updated")
		action.Update.ID, action.Uncordon = u.Signal.PlanID, u.Signal.Stage == autopilot.Cordoning && mayUncordon(m)
		return action
	case u.Installed && !m.IsDeleting():
		return memberAction(RecordRelease, m, ReasonUpdated,
			"Machine "+m.Name+" runs k0s "+m.Version.Release()+"; updating its version and its K0sControllerConfig")
	default:
		return nil
	}
}

// hasNewStage reports whether the signal must be recorded. The signal is untrusted, so it can neither extend a deadline
// by moving backward nor create a record on a Machine that needs no update.
func hasNewStage(m *state.Machine) bool {
	u := &m.Update
	if !u.Record.InProgress() {
		return u.Signal.Owned() && m.InPlace
	}
	return u.Signal.PlanID == u.Record.ID && u.Record.IsBehind(u.Signal.PlanID, u.Signal.Stage)
}

// recordAction returns an action that stores a record on the Machine.
func recordAction(kind Kind, m *state.Machine, reason, message string, record records.Update) *Action {
	action := memberAction(kind, m, reason, message)
	action.Update = record
	switch record.Stage {
	case autopilot.ApplyingUpdate:
		action.UnconfirmedBinary = record.Version.String()
	case autopilot.Restart, autopilot.UnCordoning, autopilot.Completed: // k0s starts from the disk.
	default:
		action.UnconfirmedBinary = m.Update.UnconfirmedBinary
	}
	return action
}

// recordStage restarts the stage timeout. It also reconstructs a lost record, without a target, so that the update is
// canceled if that is still possible.
func (p *plan) recordStage(m *state.Machine) *Action {
	record, signal := m.Update.Record, m.Update.Signal
	if record.ID != signal.PlanID {
		record = records.Update{}
		record.Version, _ = k0sversion.Parse(signal.Version)
	}
	record.Progress = record.Advance(signal.PlanID, signal.Stage, p.Now)
	return recordAction(RecordStage, m, ReasonUpdating, p.progressMessage(m, record), record)
}

func (p *plan) advanceBeforeSwap(m *state.Machine) *Action {
	if cause := p.cancellationCause(m); cause != "" {
		return cancelUpdate(m, cause)
	}
	if !p.isUpdateDesired(m) {
		return cancelUpdate(m, "it no longer matches the spec")
	}
	if cause := p.failureCause(m); cause != "" {
		return p.failUpdate(m, cause)
	}
	return nil
}

func (p *plan) isUpdateDesired(m *state.Machine) bool {
	return m.InPlace && m.Update.Record.Target == p.Updates.Target
}

// cancellationCause returns the reason why restarting the controller has become unsafe, or "". Unknown health is not a
// reason, because it follows every manager restart.
func (p *plan) cancellationCause(m *state.Machine) string {
	if m.IsDeleting() {
		return "the Machine is being deleted"
	}
	for other := range p.Members() {
		// A member without a Machine counts as leaving, because its failure is detected only after several minutes.
		leaving := other.IsPartial() || other.IsDeleting() || other.Leave.Requested
		if other != m && (!mayBeHealthy(*other) || leaving || other.MayRestart()) {
			return "controller " + other.Name + " is unhealthy, leaving or restarting"
		}
	}
	return ""
}

// failureCause returns the cause and the fix of a failure before the binary swap, or "".
func (p *plan) failureCause(m *state.Machine) string {
	u, own, within := &m.Update, p.Updates.Plan, " within "+formatMinutes(p.Updates.StageTimeout)
	switch {
	case u.Record.Stage.Failed():
		return "the download failed or its checksum did not match. Check downloadURL and downloadOptions.checksums in " +
			"spec.k0sConfigSpec; for the cause, " + k0sLogAdvice
	case u.Signal.PlanID != u.Record.ID && (u.Signal.Owned() || own.ID != u.Record.ID ||
		u.Record.Stage != autopilot.Pending):
		return "its autopilot Plan or signal is missing"
	case !u.Signal.Owned() && own.Failed():
		return strings.TrimSuffix("k0s rejected the Plan with state "+own.State+": "+own.Description, ": ")
	case !p.isStageOverdue(m):
		return ""
	case u.Record.Stage == autopilot.Downloading:
		return "the download did not finish" + within + ". Check the download server, or increase " +
			"spec.inPlaceUpdate.stageTimeoutSeconds"
	case u.Record.Stage == autopilot.Cordoning:
		return "the Node was not drained" + within + ". To find a PodDisruptionBudget that allows no disruptions, run " +
			"in the workload cluster: kubectl get pdb -A"
	default:
		return "autopilot did not start" + within + "; for the cause, " + k0sLogAdvice
	}
}

// advanceAfterSwap does not wait for the stage Completed, which autopilot never reaches after an interrupted swap. It
// never gives up on an unhealthy controller, which may still start with either binary.
func (p *plan) advanceAfterSwap(m *state.Machine) *Action {
	record, cause := m.Update.Record, p.cancellationCause(m)
	switch {
	case !m.IsHealthy():
		return nil
	case m.Runs(record.Version):
		if cause == "" && p.isUpdateDesired(m) && p.awaitsNode(m) {
			return nil
		}
		return endUpdate(m, ReasonUpdated, "Updated Machine "+m.Name+" in place to k0s "+m.Version.Release())
	case record.Stage == autopilot.ApplyingUpdate && cause != "": // k0s stops only after it has updated the signal.
		return cancelUpdate(m, cause)
	case !record.IsOverdue(swapGracePeriod, p.Now):
		return nil
	case record.Stage == autopilot.ApplyingUpdate:
		return p.failUpdate(m, "the binary swap was interrupted; for the cause, "+k0sLogAdvice)
	case p.isStageOverdue(m):
		// A retry could overwrite a binary that an operator has restored.
		action := p.failUpdate(m, "the controller runs k0s "+m.Version.String()+" instead of "+record.Version.Release()+
			" after the binary swap. Check that spec.version matches the binary, and see "+docs.InPlaceRecovery)
		action.Update.Halted = true
		return action
	default:
		return nil
	}
}

// awaitsNode reports whether the Node or a MachineHealthCheck has yet to recover from the restart. The Ready condition
// remains True after the kubelet stops, so the kubelet must also report the new version.
func (p *plan) awaitsNode(m *state.Machine) bool {
	node := m.Update.Node
	return m.Update.Record.NodeWasReady && (!node.Ready || !node.Kubelet.SameKubernetes(m.Version)) ||
		m.HealthCheckFailure != "" && !p.isStageOverdue(m)
}

// endUpdate uncordons the Node only if this update can have cordoned it.
func endUpdate(m *state.Machine, reason, message string) *Action {
	record := m.Update.Record
	cordoned := record.Stage.Cordons() || record.Stage == autopilot.Completed
	record.Progress = record.End()
	action := recordAction(EndUpdate, m, reason, message, record)
	action.Uncordon = cordoned && mayUncordon(m)
	return action
}

// mayUncordon reports whether the Machine has a Node that neither Cluster API nor another Plan is draining.
func mayUncordon(m *state.Machine) bool {
	u := &m.Update
	return u.Node.Name != "" && !m.IsDeleting() && (u.Signal.Owned() || !u.Signal.Stage.Active())
}

func cancelUpdate(m *state.Machine, cause string) *Action {
	return endUpdate(m, ReasonUpdateCanceled, "Canceling the in-place update of Machine "+m.Name+" because "+cause)
}

func (p *plan) failUpdate(m *state.Machine, cause string) *Action {
	action := endUpdate(m, ReasonUpdateFailed, failureMessage(m, cause))
	action.Update.Progress = action.Update.Fail(cause, p.Now)
	return action
}

func failureMessage(m *state.Machine, cause string) string {
	return "In-place update of Machine " + m.Name + " failed: " + cause
}

func (p *plan) isStageOverdue(m *state.Machine) bool {
	return m.Update.Record.IsOverdue(p.Updates.StageTimeout, p.Now)
}

// isRemediationDeferred reports whether an update explains a failing MachineHealthCheck.
func (p *plan) isRemediationDeferred(m *state.Machine) bool {
	return m.Update.Record.InProgress() && !p.isStageOverdue(m) && !m.HasRemediateAnnotation
}

// waitForUpdate blocks other changes while autopilot may restart a controller.
func waitForUpdate(p *plan) *Action {
	for _, m := range p.machines {
		switch u := &m.Update; {
		case u.Record.InProgress() && !u.Record.Stage.Abortable() && p.isStageOverdue(m):
			return &Action{Kind: Wait, Reason: ReasonUpdateStalled, Message: p.stalledMessage(m)}
		case u.Record.InProgress():
			return &Action{
				Kind: Wait, Reason: ReasonUpdating, Message: p.progressMessage(m, u.Record), RequeueAfter: updatePollInterval,
			}
		case u.Installed: // The Machine only appears outdated, so it must not be replaced.
			return p.wait(ReasonUpdating, "Waiting to record the k0s release of Machine "+m.Name)
		case m.MayRestart() && p.intent != noChange:
			return p.wait(ReasonUpdating, m.ForeignSignalMessage())
		}
	}
	return nil
}

func (p *plan) progressMessage(m *state.Machine, record records.Update) string {
	message := "Updating Machine " + m.Name + " in place to k0s " + record.Version.Release() + ": stage " +
		string(record.Stage) + ", deadline " + record.Deadline(p.Updates.StageTimeout).Format(time.RFC3339)
	if record.Failure != "" {
		message += ". The previous attempt failed: " + record.Failure
	}
	return message
}

func (p *plan) stalledMessage(m *state.Machine) string {
	message := "Machine " + m.Name + " did not become healthy within " + formatMinutes(p.Updates.StageTimeout) +
		" after its k0s binary was replaced (" + cmp.Or(m.HealthMessage, "its Node is not ready") + "). No other " +
		"Machine is updated. Repair it as described in " + docs.InPlaceRecovery
	if p.countOtherHealthy(m) == 0 && p.Etcd.Managed {
		return message
	}
	return message + ", or correct the spec and replace it: " + deleteCommand(m)
}

// describeRestarts returns a message suffix that names a member other than m that autopilot may restart, or "".
func (p *plan) describeRestarts(m *state.Machine) string {
	for other := range p.Members() {
		if other != m && other.MayRestart() {
			return ". " + cmp.Or(other.ForeignSignalMessage(),
				"Machine "+other.Name+" does not count until its in-place update has ended")
		}
	}
	return ""
}
