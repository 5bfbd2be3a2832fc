// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// updateChecks verify that an in-place update can start. They follow all other checks, so every Machine is a healthy
// voter, and none is joining, being deleted or being updated.
func updateChecks() Chain {
	return Chain{
		{
			Name: "UpdateRetry", run: delayUpdateRetry,
			Prevents:    "a failing in-place update drains or restarts a controller continuously",
			WaitReasons: []string{ReasonUpdateFailed},
		},
		{
			Name: "UpdateBlocked", run: requireUpdatable,
			Prevents:    "an in-place update installs an unverified binary, or interferes with another Plan",
			WaitReasons: []string{ReasonUpdateBlocked},
		},
	}
}

// machineToUpdate returns the oldest Machine to update in place. A Machine with an earlier attempt comes first, so that
// a failure affects only one Machine.
func (p *plan) machineToUpdate() *state.Machine {
	attempted := slices.IndexFunc(p.inPlace, func(m *state.Machine) bool { return m.Update.Attempted })
	return p.inPlace[max(attempted, 0)]
}

// startUpdate returns the action that records a new attempt and creates its Plan.
func (p *plan) startUpdate() Action {
	m := p.machineToUpdate()
	id := autopilot.IDPrefix + strconv.FormatInt(p.Now.UnixMilli(), 10)
	record := records.Update{
		Progress: m.Update.Record.WithTarget(p.Updates.Target).Advance(id, autopilot.Pending, p.Now),
		Version:  p.Updates.Release, Started: records.Timestamp(p.Now), NodeWasReady: m.Update.Node.Ready,
	}
	return *recordAction(StartUpdate, m, ReasonUpdating, p.describeIntent(), record)
}

// delayUpdateRetry applies the backoff after a failure, unless the release, its URL or its checksums have changed.
func delayUpdateRetry(p *plan) *Action {
	if p.intent != updateMachine {
		return nil
	}
	m := p.machineToUpdate()
	record := m.Update.Record
	if record.Failures == 0 || record.Target != p.Updates.Target {
		return nil
	}
	action := &Action{Kind: Wait, Reason: ReasonUpdateFailed, Message: failureMessage(m, record.Failure)}
	switch retry := record.RetryAt; {
	case record.Halted:
		action.Message += ". The update is not retried automatically"
	case retry.After(p.Now):
		action.Message += ". The next attempt is at " + retry.UTC().Format(time.RFC3339)
		action.RequeueAfter = retry.Sub(p.Now)
	default:
		return nil
	}
	action.Message += ". To retry now, run: kubectl annotate machine " + m.Name + " " +
		records.InPlace.Key + "-" + namespaceFlag(m)
	return action
}

func requireUpdatable(p *plan) *Action {
	if p.intent != updateMachine {
		return nil
	}
	m := p.machineToUpdate()
	blocker := cmp.Or(p.autopilotBlocker(), p.machineBlocker(m))
	if blocker == "" {
		return nil
	}
	return &Action{
		Kind: Wait, Reason: ReasonUpdateBlocked, Message: "Cannot update Machine " + m.Name + " in place: " + blocker,
	}
}

// autopilotBlocker returns the reason why autopilot is unavailable, or "". Even a finished Plan is left to its owner,
// because a GitOps tool would recreate it, and k0s would then run it again.
func (p *plan) autopilotBlocker() string {
	switch other := p.Updates.Plan; {
	case !p.Updates.Observed:
		return "the autopilot objects of the workload cluster cannot be read"
	case p.Updates.UpdateConfig != "":
		return "UpdateConfig " + p.Updates.UpdateConfig + " lets k0s select versions on its own; delete it from the " +
			"workload cluster"
	case other.Target.Role == autopilot.Workers:
		return "waiting for the in-place update of worker " + other.Target.Name + "; see the Updating condition of its " +
			"Machine. If that worker no longer exists, run in the workload cluster: kubectl delete plan autopilot"
	case other.Exists:
		return fmt.Sprintf("another autopilot Plan exists (ID %q, state %q). When it has finished, run in the workload "+
			"cluster: kubectl delete plan autopilot", other.ID, other.State)
	default:
		return ""
	}
}

// machineBlocker returns the reason why m must not be updated now, or "". A single controller is restarted although
// that interrupts the API; admission warns about it.
func (p *plan) machineBlocker(m *state.Machine) string {
	votes := p.QuorumWithout(m.Name)
	votes.Voting++ // A restarting member keeps its vote.
	switch u := &m.Update; {
	case p.Etcd.Managed && votes.Voting > 1 && !votes.HasQuorum():
		return "etcd would lose quorum during the restart; use at least 3 replicas"
	case u.UnconfirmedBinary != "" && m.Runs(p.Updates.Release): // Autopilot does not reinstall the running release.
		return "an interrupted update may have left k0s " + u.UnconfirmedBinary + " on the disk, which would start at the " +
			"next reboot. Complete that upgrade, or restore the binary as described in " + docs.InPlaceRecovery +
			" and then run: kubectl annotate machine " + m.Name + " " + controlplanev1.UnconfirmedBinaryAnnotation + "-" +
			namespaceFlag(m)
	case !m.Parts.Config:
		return "its K0sControllerConfig is missing. Restore it, or run: " + deleteCommand(m)
	case u.Arch == "":
		return "its ControlNode is missing or incomplete; restart k0s on the machine to recreate it"
	case !m.IsFullyJoined():
		return "it has no Node yet; see the NodeReady condition of the Machine"
	case u.Node.Cordoned:
		return "its Node is cordoned, and autopilot would uncordon it. To continue, run in the workload cluster: " +
			"kubectl uncordon " + u.Node.Name
	case u.Checksum.SHA256 == "":
		return "a checksum is required: " + u.Checksum.Problem
	case p.ComponentFailure != "" && p.upToDate > 0 && m.Version.Compare(p.Updates.Release) < 0:
		return p.ComponentFailure + "; see the ControlPlaneComponentsHealthy condition, or revert spec.version"
	default:
		return ""
	}
}
