// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// defaultStageTimeout is the default of spec.inPlaceUpdate.stageTimeoutSeconds.
const defaultStageTimeout = 15 * time.Minute

// Updates contains the inputs that the in-place updates of all Machines share.
type Updates struct {
	k0snode.Autopilot

	// Release is the desired k0s release. Target is a fingerprint of the release, its URL and its checksums.
	Release k0sversion.Version
	Target  string
	// StageTimeout is the time limit for each stage.
	StageTimeout time.Duration
}

// Update is the state of the in-place update of one Machine.
type Update struct {
	// Record is the stored progress. It is zero if there is none.
	Record UpdateRecord
	// Signal is the last autopilot command for the controller, which may come from any Plan.
	Signal autopilot.Signal
	// Arch is the architecture of the controller. It is empty without a ControlNode.
	Arch string
	// Node is the Node of the controller, or zero.
	Node k0snode.Node
	// Checksum verifies the desired binary.
	Checksum Checksum
	// Installed is true if the controller runs the desired release, so that only the Machine and its config must change.
	Installed bool
	// Attempted is true if an update may have changed the machine since its release was last recorded.
	Attempted bool
	// UnconfirmedBinary is a release that is not running, but may be on the disk and start at the next reboot.
	UnconfirmedBinary string
	// IntermediateVersion is the running version if it matches neither the Machine nor the spec, as after a revert during
	// the restart. It is written to the Machine with the record, so that the Machine remains outdated without the record.
	IntermediateVersion string
}

// Checksum is the SHA-256 checksum of a binary, or the reason why it is unavailable.
type Checksum struct{ SHA256, Problem string }

// UpdateRecord is the content of [contract.InPlaceUpdateAnnotation]. It is written before the Plan is created, and
// remains until the Machine runs the desired release, because until then spec.version of the Machine may be wrong.
type UpdateRecord struct {
	// ID is the ID of the last Plan.
	ID string `json:"id"`
	// Version is the release that the Plan installs. Target is the [Updates.Target] for which it was created.
	Version k0sversion.Version `json:"version"`
	Target  string             `json:"target,omitempty"`
	// Started is when the attempt started. It is zero if the record was reconstructed from a signal.
	Started time.Time `json:"started,omitzero"`
	// Stage is the last observed stage. It is empty after the attempt has ended. Since is when Stage last changed.
	Stage autopilot.Stage `json:"stage,omitempty"`
	Since time.Time       `json:"since"`
	// NodeWasReady is true if the Node was ready before the update, and must therefore be ready after it.
	NodeWasReady bool `json:"nodeWasReady,omitempty"`
	// Failures counts the failed attempts for Target. Failure explains the last one.
	Failures uint   `json:"failures,omitempty"`
	Failure  string `json:"failure,omitempty"`
	// Halted disables automatic retries for Target.
	Halted bool `json:"halted,omitempty"`
}

// Exists reports whether the Machine has a record.
func (r UpdateRecord) Exists() bool { return r.ID != "" }

// InProgress reports whether an attempt has started and not ended.
func (r UpdateRecord) InProgress() bool { return r.Stage != "" }

// Marshal returns the annotation value.
func (r UpdateRecord) Marshal() (string, error) {
	record, err := json.Marshal(r)
	if err != nil {
		return "", fmt.Errorf("recording in-place update %s: %w", r.ID, err)
	}
	return string(record), nil
}

// MayRestart reports whether autopilot may restart the controller at any time.
func (m *Machine) MayRestart() bool {
	return m.Update.Record.InProgress() || m.Update.Signal.Stage.Active()
}

// IsStable reports whether the machine is healthy and is expected to remain so. Only such members count toward quorum.
func (m *Machine) IsStable() bool { return m.IsHealthy() && !m.MayRestart() }

// Runs reports whether the controller runs a release. A release without a build number matches every build.
func (m *Machine) Runs(release k0sversion.Version) bool {
	_, exact := release.Build()
	return !m.Version.IsZero() && m.Version.SameKubernetes(release) && (!exact || m.Version.Compare(release) == 0)
}

// HasUpdates reports whether the in-place update of any Machine is pending or incomplete.
func (s *State) HasUpdates() bool {
	return slices.ContainsFunc(s.Machines, func(m Machine) bool {
		return m.InPlace || m.Update.Attempted || m.Update.Signal.Owned()
	})
}

// addUpdates adds the state of the in-place updates. It requires the running versions.
func (o Objects) addUpdates(s *State, comparison desired.Comparison) {
	timeout := time.Duration(o.ControlPlane.Spec.InPlaceUpdate.StageTimeoutSeconds) * time.Second
	s.Updates = Updates{
		Release: comparison.Digest.Release, Target: comparison.Digest.Binary,
		StageTimeout: cmp.Or(timeout, defaultStageTimeout),
	}
	if o.Workload != nil {
		s.Updates.Autopilot = o.Workload.Autopilot
	}
	for i := range s.Machines {
		m := &s.Machines[i]
		if m.IsPartial() {
			continue
		}
		u := &m.Update
		u.Node, u.Checksum = s.Updates.Nodes[m.Name], o.Checksums[u.Arch]
		s.addAttempt(m)
		o.selectUpdateMethod(s, m, comparison)
		u.Installed = (m.InPlace || u.Attempted) && m.Runs(s.Updates.Release) && m.OutdatedError == nil &&
			u.UnconfirmedBinary == "" && m.Parts.Config && o.hasSameSettings(m, comparison)
	}
}

// addAttempt reads the annotations of an earlier attempt, which keep the Machine outdated.
func (s *State) addAttempt(m *Machine) {
	u := &m.Update
	u.Record = parseUpdateRecord(m.Object.Annotations[contract.InPlaceUpdateAnnotation])
	unconfirmed := m.Object.Annotations[contract.UnconfirmedBinaryAnnotation]
	if u.Attempted = u.Record.Exists() || unconfirmed != ""; !u.Attempted {
		return
	}
	if release, _ := k0sversion.Parse(unconfirmed); !m.Runs(release) {
		u.UnconfirmedBinary = release.String()
	}
	u.IntermediateVersion = s.intermediateVersion(m)
	if !m.IsOutdated() {
		m.Outdated = []string{"an in-place update has not been reverted yet"}
	}
}

// ForeignSignalMessage describes an unfinished signal that belongs to no recorded update, or returns "".
func (m *Machine) ForeignSignalMessage() string {
	if !m.MayRestart() || m.Update.Record.InProgress() {
		return ""
	}
	return "Another autopilot Plan is updating Machine " + m.Name + " (stage " + string(m.Update.Signal.Stage) +
		"), which therefore does not count toward quorum. If it does not finish, see " + docs.InPlaceRecovery
}

func (s *State) intermediateVersion(m *Machine) string {
	recorded, err := k0sversion.Parse(m.Object.Spec.Version)
	if err != nil || m.Version.IsZero() || m.Runs(recorded) || m.Runs(s.Updates.Release) {
		return ""
	}
	return k0sversion.Reported(recorded, m.Version)
}

// parseUpdateRecord treats a malformed record as lost.
func parseUpdateRecord(text string) UpdateRecord {
	if text == "" {
		return UpdateRecord{}
	}
	var record UpdateRecord
	if json.Unmarshal([]byte(text), &record) != nil || !strings.HasPrefix(record.ID, autopilot.IDPrefix) {
		return UpdateRecord{}
	}
	record.Started, record.Since = record.Started.UTC(), record.Since.UTC()
	return record
}
