// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/autopilot"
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
	Record records.Update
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
	u.Record = records.InPlace.Get(m.Object)
	unconfirmed := m.Object.Annotations[controlplanev1.UnconfirmedBinaryAnnotation]
	if u.Attempted = u.Record.ID != "" || unconfirmed != ""; !u.Attempted {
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
