// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// restoreRounds is the number of reconciles within which an undisturbed restore completes.
const restoreRounds = 34

// restoreFaults returns the failures and the actions of other tools that interrupt a restore.
func restoreFaults() map[string]func(sim *simulator, arg int) {
	faults := map[string]func(*simulator, int){
		"stale cache":        func(sim *simulator, _ int) { sim.reconcile(reconcileFaults{cacheAge: 3, crash: never}) },
		"long pause":         func(sim *simulator, _ int) { sim.advance(3000) },
		"damaged snapshot":   func(sim *simulator, _ int) { sim.restores.damaged = true },
		"failing backup":     func(sim *simulator, _ int) { sim.restores.backupFails = true },
		"delete Job":         func(sim *simulator, _ int) { clear(sim.restores.jobs) },
		"delete request":     func(sim *simulator, _ int) { sim.restores.requests = nil },
		"recreate request":   func(sim *simulator, _ int) { sim.reapplyRequests() },
		"lose Secret":        func(sim *simulator, _ int) { sim.recreateRestoreSecret(nil); sim.reapplyRequests() },
		"controllers return": func(sim *simulator, _ int) { sim.clearFaults() },
		"move": func(sim *simulator, _ int) {
			sim.finishRestore()
			sim.recreateRestoreSecret(sim.restores.secret.Data)
			sim.reapplyRequests()
		},
	}
	for write := range 6 {
		faults[fmt.Sprint("crash before write ", write)] = func(sim *simulator, _ int) {
			sim.reconcile(reconcileFaults{crash: write})
		}
	}
	for _, kind := range []string{
		"replace control plane", "copy", "kubectl delete machine", "health check", "machine failure", "balancer",
		"missing template", "certificates", "lose status", "version",
	} {
		faults[kind] = func(sim *simulator, arg int) { sim.step(step{kind: kind, arg: arg}) }
	}
	return faults
}

// restoreScenario injects faults before one reconcile of a restore. An empty mode selects spec.restoreFrom.
type restoreScenario struct {
	mode           controlplanev1.RestoreMode
	members, round int
	faults         []string
}

func (sim *simulator) runRounds(count int) {
	for range count {
		sim.reconcile(reconcileFaults{crash: never})
		sim.advance(tick)
	}
}

func (sc restoreScenario) start(trace func(string)) *simulator {
	sim := newSimulator(profile{seed: 1, members: sc.members, replicas: max(1, sc.members)}, decide.Checks(), trace)
	sim.enableRestores()
	if sc.mode != "" {
		sim.runRounds(2)
		sim.requestRestore(sc.mode)
	}
	for _, n := range sim.nodes {
		if sc.mode == controlplanev1.RestoreModeControllersLost {
			sim.down(n)
		}
	}
	return sim
}

// interruptions returns a scenario for every fault in every distinct state of the undisturbed restore.
func (sc restoreScenario) interruptions() (all []restoreScenario) {
	sim, changes := sc.start(nil), never
	for ; sc.round < restoreRounds && (sim.restores.started == 0 || sim.restores.record().Current.Phase != ""); sc.round++ {
		if changes != sim.changes {
			for i, fault := range slices.Sorted(maps.Keys(restoreFaults())) {
				alone, afterCrash := sc, sc
				alone.faults, afterCrash.faults = []string{fault}, []string{fmt.Sprint("crash before write ", 1+i%5), fault}
				all = append(all, alone, afterCrash)
			}
		}
		changes = sim.changes
		sim.runRounds(1)
	}
	return all
}

func (sc restoreScenario) run(trace func(string)) (violation string, interrupted restore.Phase) {
	sim := sc.start(trace)
	sim.runRounds(sc.round)
	interrupted = sim.restores.record().Current.Phase
	for _, fault := range sc.faults {
		sim.log("FAULT: %s", fault)
		restoreFaults()[fault](sim, sc.round)
		sim.updateCache()
	}
	sim.runRounds(restoreRounds)
	if onlyCrash := len(sc.faults) == 1 &&
		strings.HasPrefix(sc.faults[0], "crash"); onlyCrash &&
		sim.restores.started != 1 {
		sim.violate("the restore did not resume after a crash")
	}
	sim.recoverFromRestore()
	sim.replayRestores()
	return sim.violation, interrupted
}

// recoverFromRestore follows the advice to create another request if the cluster is not running.
func (sim *simulator) recoverFromRestore() {
	sim.restores.damaged, sim.restores.backupFails = false, false
	sim.converge()
	if !sim.reachable() {
		sim.requestRestore(controlplanev1.RestoreModeControllersLost)
		sim.converge()
	}
	sim.checkConverged()
	if phase := sim.restores.record().Current.Phase; phase != "" {
		sim.violate("stuck: the restore is in phase %s", phase)
	}
}

// replayRestores restores every earlier state of the Secret with all requests, also during an outage.
func (sim *simulator) replayRestores() {
	clear(sim.restores.confirmed)
	for _, sim.balancer = range []bool{false, true} {
		for _, secret := range slices.Clone(sim.restores.versions[:min(8, len(sim.restores.versions))]) {
			sim.reapplyRequests()
			sim.runRounds(1)
			sim.recreateRestoreSecret(secret.Data)
			sim.runRounds(2)
			if sim.restores.record().Current.Active() && sim.restores.record().Current.Phase != restore.Starting {
				sim.violate("an earlier restore runs again")
			}
		}
	}
	sim.checkConverged()
}

// TestSimulation_InterruptedRestores injects every fault before every reconcile of a restore, alone and after a crash.
// Without EXHAUSTIVE=1, it runs a sample.
func TestSimulation_InterruptedRestores(t *testing.T) {
	t.Parallel()
	for name, base := range map[string]restoreScenario{
		"Rollback":        {mode: controlplanev1.RestoreModeRollback, members: 3},
		"OneController":   {mode: controlplanev1.RestoreModeRollback, members: 1},
		"ControllersLost": {mode: controlplanev1.RestoreModeControllersLost, members: 3},
		"RestoreFrom":     {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runRestores(t, base.interruptions())
		})
	}
}

func runRestores(t *testing.T, all []restoreScenario) {
	t.Helper()
	phases, stride := map[restore.Phase]int{}, 7
	if testing.Short() || raceDetector {
		stride = 47
	} else if exhaustive.Enabled() {
		stride = 1
	}
	for i := 0; i < len(all); i += stride {
		violation, phase := all[i].run(nil)
		if phases[phase]++; violation != "" {
			if !t.Failed() {
				all[i].run(func(line string) { t.Log(line) })
			}
			t.Errorf("%+v: %s", all[i], violation)
		}
	}
	t.Logf("Interruptions by phase: %v", phases)
	assert.Subset(t, slices.Collect(maps.Keys(phases)),
		[]restore.Phase{restore.Checking, restore.Fencing, restore.Creating, restore.Starting, restore.CleaningUp})
	assert.Equal(t, all[0].mode == controlplanev1.RestoreModeRollback, phases[restore.BackingUp] > 0)
}
