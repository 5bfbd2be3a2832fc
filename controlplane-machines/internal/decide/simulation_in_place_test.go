// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// TestSimulation_InPlaceFaults combines every fault of every stage with a second event before and after the deadline.
func TestSimulation_InPlaceFaults(t *testing.T) {
	t.Parallel()
	harmless := []step{{"time", 0}, {"restart", 1}, {"revert", 0}, {"version", 2}, {"lose record", 0}, {"freeze", 1}}
	disruptive := []step{
		{"machine failure", 1},
		{"kubectl delete machine", 0},
		{"kubectl delete machine", 1},
		{"health check", 0},
		{"force delete", 1},
	}
	runs, sizes := 0, []int{3, 1, 5}
	if testing.Short() || raceDetector {
		sizes = sizes[:1]
	}
	if testing.Short() {
		harmless, disruptive = harmless[:1], nil
	}
	for i, fault := range updateFaults {
		for _, members := range sizes {
			for _, event := range slices.Concat(harmless, disruptive) {
				for _, ticks := range []int{25, 55} {
					sc := interruptedUpdate(members, i, ticks, event)
					result := sc.run(decide.Checks(), nil)
					if runs++; result.violation != "" {
						t.Fatalf("%s, then %s:\n%s", fault, event.kind, sc.trace(decide.Checks()))
					}
					if fault.kind != "" {
						assert.Contains(t, result.coverage, fault.String())
					}
					if slices.Contains(harmless, event) && fault != (updateFault{autopilot.Restart, "fails"}) {
						assert.Contains(t, result.coverage, "converged", "%s, then %s", fault, event.kind)
						assert.False(t, slices.ContainsFunc(result.coverage, func(label string) bool {
							return strings.HasPrefix(label, "Create ")
						}), "a Machine was replaced after %s, then %s", fault, event.kind)
					}
				}
			}
		}
	}
	t.Logf("Ran %d scenarios with %d faults", runs, len(updateFaults)-1)
}

// TestSimulation_CancellationKeepsQuorum also verifies that the simulator detects a preventable loss of quorum.
func TestSimulation_CancellationKeepsQuorum(t *testing.T) {
	t.Parallel()
	slowDownload := slices.Index(updateFaults, updateFault{autopilot.Downloading, "hangs"})
	sc := interruptedUpdate(3, slowDownload, 15, step{"machine failure", 1})
	assert.Empty(t, sc.run(decide.Checks(), nil).violation)
	assert.Contains(t, sc.run(decide.WithoutCancellation(), nil).violation, "etcd loses its quorum")
}

// interruptedUpdate runs an update with one of the updateFaults, injects event after ticks, and then clears the fault.
func interruptedUpdate(members, fault, ticks int, event step) scenario {
	return scenario{
		profile{seed: 3, members: members, replicas: members, strategy: controlplanev1.UpdateStrategyInPlace},
		[]step{{"update fault", fault}, {"version", 1}, {"run", ticks}, event, {"run", 12}, {"update fault", 0}, {"run", 20}},
	}
}

// inPlace reports whether the scenario starts with the strategy InPlace.
func (p profile) inPlace() bool { return p.strategy == controlplanev1.UpdateStrategyInPlace }

// withInPlaceUpdates starts an in-place update, so that the steps of a random scenario interrupt it.
func (sc scenario) withInPlaceUpdates(r *rand.Rand) scenario {
	sc.strategy = controlplanev1.UpdateStrategyInPlace
	for range 12 {
		kind := pick(r, "run", "run", "run", "run", "run",
			"update fault", "version", "lose record", "foreign Plan", "checksum")
		sc.steps = slices.Insert(sc.steps, r.IntN(len(sc.steps)), step{kind, r.IntN(46)})
	}
	start := []step{{"update fault", r.IntN(len(updateFaults))}, {"version", 1}, {"run", r.IntN(60)}}
	sc.steps = slices.Concat(start, sc.steps)
	return sc
}

func (sim *simulator) updateStep(s step) {
	switch s.kind {
	case "run":
		sim.runManager(s.arg)
	case "update fault":
		sim.updateFault = updateFaults[s.arg%len(updateFaults)]
		sim.log("autopilot fault: %s", sim.updateFault)
	case "lose record":
		sim.onOneNode(s, (*node).hasUpdateRecord, func(n *node) {
			n.removeAnnotation(records.InPlace.Key)
			n.k0s.diverged = true
		})
	case "foreign Plan":
		sim.plan = autopilot.Plan{Exists: s.arg%2 == 0}
		sim.recordStep(s.kind, "user: deletes the Plan; creates another one: %t", sim.plan.Exists)
	case "checksum":
		sim.noChecksum = s.arg%2 == 0
		sim.recordStep(s.kind, "the checksum is missing: %t", sim.noChecksum)
	}
}

// runManager reconciles without manager faults, and verifies that failed updates are retried with a delay.
func (sim *simulator) runManager(ticks int) {
	before := sim.updates
	for range ticks {
		sim.reconcile(reconcileFaults{crash: never})
		sim.advance(tick)
	}
	if started := sim.updates - before; started > 2+ticks/10 {
		sim.violate("%d updates were started in %d seconds", started, ticks*tick)
	}
}

// followUpdateAdvice runs the commands in a message about an in-place update.
func (sim *simulator) followUpdateAdvice(message string) {
	for _, n := range sim.nodes {
		switch {
		case strings.Contains(message, n.name+" "+controlplanev1.UnconfirmedBinaryAnnotation+"-"):
			sim.recordStep("manual repair", "user: restores the binary of %s", n.name)
			n.k0s.onDisk = n.k0s.running
			n.removeAnnotation(controlplanev1.UnconfirmedBinaryAnnotation)
		case n.k0s.diverged && n.k0s.signal.Stage.Active() && n.isHealthy(): // MachinesReady reports the signal.
			sim.changed("user: removes the signal of %s", n.name)
			n.k0s.signal, n.k0s.onDisk = autopilot.Signal{}, n.k0s.running
		case strings.Contains(message, "kubectl annotate machine "+n.name+" "):
			sim.recordStep("manual retry", "user: removes the record of %s", n.name)
			n.removeAnnotation(records.InPlace.Key)
		case strings.HasSuffix(message, "kubectl uncordon "+n.name):
			sim.changed("user: uncordons %s", n.name)
			n.k0s.cordoned = false
		}
	}
}

func (sim *simulator) clearUpdateFaults() {
	sim.updateFault, sim.noChecksum = updateFault{}, false
	if sim.plan.Foreign() {
		sim.plan = autopilot.Plan{}
	}
	for _, n := range sim.nodes {
		n.k0s.notReady = false
	}
}
