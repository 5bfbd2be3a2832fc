// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"slices"
	"strconv"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// This file simulates k0s autopilot, which is unaware of quorum and continues after its Plan is deleted.

const (
	// stageDuration is the duration of a stage without a fault.
	stageDuration = 3 * tick
	// scheduling is the stage between the creation of a Plan and its signal.
	scheduling autopilot.Stage = "Scheduling"
)

var updateStages = []autopilot.Stage{
	scheduling, autopilot.Pending, autopilot.Downloading, autopilot.Cordoning, autopilot.ApplyingUpdate,
	autopilot.Restart, autopilot.UnCordoning, autopilot.Completed,
}

// updateFault affects every update that reaches a stage. The zero value is no fault.
type updateFault struct {
	stage autopilot.Stage
	kind  string
}

func (f updateFault) String() string { return string(f.stage) + " " + f.kind }

var updateFaults = func() []updateFault {
	faults := []updateFault{{}, {autopilot.Restart, "runs another version"}, {scheduling, "outlives its Plan"}}
	for _, stage := range updateStages[:len(updateStages)-1] {
		faults = append(faults, updateFault{stage, "hangs"}, updateFault{stage, "fails"}, updateFault{stage, "loses power"})
	}
	return faults
}()

// installation is the state of k0s and autopilot on one machine.
type installation struct {
	// running and onDisk are k0s releases.
	running, onDisk string
	// signal entered its stage at since.
	signal autopilot.Signal
	since  int
	// stuck is true if autopilot never leaves the stage. restarting is true while autopilot keeps k0s stopped.
	stuck, restarting  bool
	cordoned, notReady bool
	// preventable is true if a restart was already unsafe when the manager last let the update proceed.
	preventable bool
	// diverged is true if the record was lost, or the signal was sent after its attempt had ended.
	diverged bool
}

// runAutopilot advances the update of one machine.
func (sim *simulator) runAutopilot(n *node) {
	if sim.inPlace() && n.serving && n.machine != nil && !n.machine.Status.NodeRef.IsDefined() {
		n.change(func(m *clusterv1.Machine) { m.Status.NodeRef.Name = n.name })
	}
	k := &n.k0s
	if k.restarting && sim.now >= k.since+stageDuration && !n.lost && !n.gone &&
		!sim.injects(autopilot.Restart, "hangs") {
		sim.restartMachine(n)
	}
	stage := k.signal.Stage
	if !stage.Active() || k.stuck || sim.now < k.since+stageDuration || !n.isHealthy() || !sim.serves() {
		return
	}
	switch {
	case stage == scheduling && sim.plan.ID != k.signal.PlanID && !sim.injects(stage, "outlives its Plan"):
		k.signal = autopilot.Signal{}
	case sim.injects(stage, "hangs"), sim.plan.ID == k.signal.PlanID && sim.injects(stage, "outlives its Plan"):
	case sim.injects(stage, "loses power"):
		sim.updateFault = updateFault{}
		if stage == autopilot.ApplyingUpdate {
			sim.failStage(n)
		}
		sim.down(n)
	case stage != autopilot.Restart && sim.injects(stage, "fails"):
		sim.failStage(n)
	case stage != autopilot.Restart || k.running == k.signal.Version:
		sim.enterStage(n, updateStages[slices.Index(updateStages, stage)+1])
	}
}

func (sim *simulator) injects(stage autopilot.Stage, kind string) bool {
	if sim.updateFault != (updateFault{stage, kind}) {
		return false
	}
	sim.cover(sim.updateFault.String())
	return true
}

func (sim *simulator) failStage(n *node) {
	switch k := &n.k0s; k.signal.Stage {
	case scheduling:
		sim.plan.State, k.signal = "IncompleteTargets", autopilot.Signal{}
	case autopilot.Downloading:
		sim.enterStage(n, autopilot.FailedDownload)
	case autopilot.Cordoning: // k0s retries a failed drain.
		k.since = sim.now
	case autopilot.ApplyingUpdate: // k0s renames the binary, but cannot update the signal.
		k.onDisk, k.stuck = k.signal.Version, true
	case autopilot.UnCordoning:
		k.stuck = true
	default:
		sim.enterStage(n, autopilot.Failed)
	}
}

func (sim *simulator) enterStage(n *node, stage autopilot.Stage) {
	k := &n.k0s
	k.signal.Stage, k.since, k.stuck = stage, sim.now, false
	sim.changed("autopilot: %s enters %s", n.name, stage)
	switch stage {
	case autopilot.Cordoning, autopilot.Completed:
		k.cordoned = stage == autopilot.Cordoning
	case autopilot.Pending:
		k.diverged = k.diverged || sim.plan.ID != k.signal.PlanID
	case autopilot.Restart:
		sim.swapBinary(n)
	default:
	}
}

func (sim *simulator) swapBinary(n *node) {
	k, hadQuorum := &n.k0s, sim.etcd.hasQuorum()
	k.onDisk, k.restarting = k.signal.Version, true
	k.notReady = sim.updateFault.stage == autopilot.UnCordoning // The kubelet does not start.
	sim.down(n)
	if voters, _ := sim.etcd.count(); hadQuorum && !sim.etcd.hasQuorum() && voters > 1 && k.preventable {
		sim.violate("etcd loses its quorum because autopilot restarts %s", n.name)
	}
	switch {
	case sim.injects(autopilot.Restart, "fails"):
		sim.lose(n, "the new binary does not start")
	case sim.injects(autopilot.Restart, "runs another version"):
		k.onDisk = "v1.36.99+k0s.0"
	case sim.injects(autopilot.Restart, "loses power"): // The rename had not reached the disk.
		k.onDisk, k.restarting, sim.updateFault = k.running, false, updateFault{}
	}
}

// isRestartUnsafe reports whether a restart of n would break quorum, ignoring failures that are too recent to detect.
func (sim *simulator) isRestartUnsafe(n *node) bool {
	voters, alive := 0, 0
	for _, v := range sim.etcd.members {
		o := v.node
		if !v.voter || o != n && o.member != nil && o.member.Leave && v.alive() {
			continue
		}
		voters++
		if o != n && !o.k0s.restarting && !o.k0s.observedSignal().Stage.Active() &&
			(v.alive() || sim.now-o.downSince <= detectionDelay) {
			alive++
		}
	}
	return voters > 1 && alive <= voters/2
}

// attributeRestarts holds the manager responsible for every pending restart that it starts, that it makes unsafe by
// removing a live member, or that it could cancel but does not.
func (sim *simulator) attributeRestarts(action decide.Action) {
	idle := !action.Mutates() && sim.now-sim.watchingSince >= detectionDelay && sim.cp.DeletionTimestamp.IsZero()
	target := sim.node(action.Machine)
	starts := action.Kind == decide.StartUpdate
	removes := action.Kind == decide.RequestLeave && target != nil && target.isHealthy()
	for _, n := range sim.nodes {
		stage := n.k0s.observedSignal().Stage
		if starts && n == target ||
			stage.Active() && n.machine != nil && (removes && n != target || idle && stage.Abortable()) {
			n.k0s.preventable = sim.isRestartUnsafe(n)
		}
	}
}

// observedSignal returns what autopilot.ParseSignal would return.
func (k *installation) observedSignal() autopilot.Signal {
	signal := k.signal
	if signal.Stage == scheduling {
		return autopilot.Signal{}
	}
	return signal
}

func (sim *simulator) readAutopilot() k0snode.Autopilot {
	if !sim.inPlace() {
		return k0snode.Autopilot{}
	}
	objects := k0snode.Autopilot{Observed: true, Plan: sim.plan, Nodes: map[string]k0snode.Node{}}
	for _, n := range sim.nodes {
		node := k0snode.Node{Name: n.name, Cordoned: n.k0s.cordoned, Ready: n.isHealthy() && !n.k0s.notReady}
		node.Kubelet, _ = k0sversion.Parse(n.k0s.running)
		objects.Nodes[n.name] = node
	}
	return objects
}

// executeUpdate performs the writes of an in-place action, and returns false for any other action.
func (sim *simulator) executeUpdate(s *state.State, action decide.Action, writes *writer) bool {
	n := sim.node(action.Machine)
	switch action.Kind {
	case decide.StartUpdate:
		sim.checkStartUpdate(n)
		recordUpdate(n, action, writes)
		writes.write(func() {
			sim.plan = autopilot.Plan{
				Exists: true, ID: action.Update.ID, Target: autopilot.Target{Role: autopilot.Controllers, Name: n.name},
			}
			n.k0s.signal = autopilot.Signal{PlanID: sim.plan.ID, Version: action.Update.Version.Release()}
			sim.enterStage(n, scheduling)
		}, "creates a Plan for %s", n.name)
	case decide.RecordStage:
		recordUpdate(n, action, writes)
	case decide.RemoveSignal, decide.EndUpdate:
		sim.endUpdate(n, action, writes)
	case decide.RecordRelease:
		sim.recordRelease(n, writes)
	case decide.DeletePlan:
		sim.deletePlan(writes)
	default:
		return false
	}
	if m := s.Machine(action.Machine); m != nil && m.Update.IntermediateVersion != "" && !writes.dead {
		n.change(func(machine *clusterv1.Machine) { machine.Spec.Version = m.Update.IntermediateVersion })
		patch, _ := strconv.Atoi(strings.TrimPrefix(n.machine.Spec.Version, "v1.36."))
		n.revision.version = patch - 1
	}
	return true
}

func (sim *simulator) checkStartUpdate(n *node) {
	switch {
	case sim.plan.Exists || sim.noChecksum || n.k0s.cordoned:
		sim.violate("%s is updated despite a Plan, a missing checksum or a cordon", n.name)
	case sim.anyNode(func(o *node) bool { return o.machine != nil && o.k0s.observedSignal().Stage.Active() }):
		sim.violate("%s is updated during another update", n.name)
	}
	sim.updates++
}

func recordUpdate(n *node, action decide.Action, writes *writer) {
	if action.Kind == decide.RemoveSignal {
		return
	}
	writes.write(func() {
		n.annotate(records.InPlace.Key, records.InPlace.Encode(action.Update))
		n.annotate(controlplanev1.UnconfirmedBinaryAnnotation, action.UnconfirmedBinary)
	}, "records the update of %s", n.name)
}

func (sim *simulator) deletePlan(writes *writer) {
	if sim.plan.Foreign() {
		sim.violate("a foreign Plan is deleted")
	}
	writes.write(func() { sim.plan = autopilot.Plan{} }, "deletes the Plan")
}

func (sim *simulator) endUpdate(n *node, action decide.Action, writes *writer) {
	if sim.plan.ID == action.Update.ID {
		sim.deletePlan(writes)
	}
	if k := &n.k0s; k.observedSignal().PlanID == action.Update.ID {
		writes.write(func() {
			k.signal = autopilot.Signal{}
		}, "removes the signal of %s", n.name)
	}
	if action.Uncordon {
		writes.write(func() { n.k0s.cordoned = false }, "uncordons %s", n.name)
	}
	recordUpdate(n, action, writes)
}

func (sim *simulator) recordRelease(n *node, writes *writer) {
	params := desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp}
	hash, err := desired.InputsHash(sim.cp.Spec.K0sConfigSpec)
	if err != nil {
		panic(err)
	}
	if n.k0s.running != desired.Release(sim.cp).Release() || n.revision.badConfig != sim.revision.badConfig {
		sim.violate("%s is marked as up to date, but runs %s with %+v", n.name, n.k0s.running, n.revision)
	}
	writes.write(func() { n.config = desired.ConfigWithRelease(params, n.config) }, "updates config %s", n.name)
	writes.write(func() {
		n.revision.version = sim.revision.version
		n.change(func(m *clusterv1.Machine) { desired.SetRelease(params, m, hash) })
	}, "updates Machine %s", n.name)
}

func (n *node) hasUpdateRecord() bool {
	return n.machine != nil && (n.machine.Annotations[records.InPlace.Key] != "" ||
		n.machine.Annotations[controlplanev1.UnconfirmedBinaryAnnotation] != "")
}

func (n *node) removeAnnotation(key string) {
	n.change(func(m *clusterv1.Machine) { delete(m.Annotations, key) })
}

// checkUpdatesEnded verifies that the updates have left nothing behind. The status reports a diverged version.
func (sim *simulator) checkUpdatesEnded() {
	for _, n := range sim.nodes {
		k := n.k0s
		if n.machine != nil && (n.hasUpdateRecord() || k.signal.Stage != "" || sim.plan.Exists ||
			!k.diverged && (k.cordoned || k.onDisk != k.running || k.running != desired.Release(sim.cp).Release())) {
			sim.violate("stuck: the update of %s is incomplete: %+v, Plan %+v", n.name, k, sim.plan)
		}
	}
}
