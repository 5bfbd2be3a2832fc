// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// TestSimulation runs the membership decisions against random faults and user actions. SIMULATION_RUNS sets the number of
// runs. SIMULATION_SEED replays a single run and prints its trace.
func TestSimulation(t *testing.T) {
	t.Parallel()
	if seed := envUint(t, "SIMULATION_SEED", 0); seed != 0 {
		var lines []string
		sim := simulate(seed, func(line string) {
			if len(lines) == 0 || lines[len(lines)-1][8:] != line[8:] {
				lines = append(lines, line)
			}
		})
		t.Logf("seed %d:\n%s", seed, strings.Join(lines, "\n"))
		require.Empty(t, sim.violation)
		return
	}
	count := envUint(t, "SIMULATION_RUNS", exhaustive.Simulations(5_000))
	if testing.Short() {
		count = min(count, 1_000)
	}
	var next, failed atomic.Uint64
	var wait sync.WaitGroup
	var mutex sync.Mutex
	seen := map[string]int{}
	for range runtime.GOMAXPROCS(0) {
		wait.Go(func() {
			for seed := next.Add(1); seed <= count && failed.Load() == 0; seed = next.Add(1) {
				sim := simulate(seed, nil)
				if sim.violation != "" {
					failed.CompareAndSwap(0, seed)
				}
				mutex.Lock()
				for event := range sim.seen {
					seen[event]++
				}
				mutex.Unlock()
			}
		})
	}
	wait.Wait()
	if seed := failed.Load(); seed != 0 {
		t.Fatalf("simulation failed: %s; replay it with SIMULATION_SEED=%d", simulate(seed, nil).violation, seed)
	}
	for _, event := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%8d  %s", seen[event], event)
	}
	for _, event := range []string{
		"None", "Wait", "Add", "Promote", "TransferLeadership", "Remove", "DeleteResources", "Roll", "crash", "size", "settings",
		"bad settings", "a node dies", "a node comes back", "a volume is lost", "a StatefulSet is deleted", "quorum permanently lost",
		"all claims are deleted", "quota exhausted", "user cancels recovery", "Stop", "ForceNewCluster", "StartNormally",
	} {
		assert.NotZero(t, seen[event], "no run covered %q", event)
	}
}

// TestSimulation_RegressionSeeds runs every seed that has ever failed. Add the seed when you fix a failure.
func TestSimulation_RegressionSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{34_076} {
		assert.Empty(t, simulate(seed, nil).violation, "SIMULATION_SEED=%d", seed)
	}
}

func envUint(t *testing.T, name string, fallback uint64) uint64 {
	t.Helper()
	text, set := os.LookupEnv(name)
	if !set {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	require.NoError(t, err, name)
	return n
}

// simulate applies random events and then checks that the cluster converges.
func simulate(seed uint64, trace func(string)) *simulator {
	sim := newSimulator(seed, trace)
	for range 20 + sim.random.IntN(60) {
		sim.applyRandomEvent()
		if sim.violation != "" {
			return sim
		}
	}
	sim.converge()
	return sim
}

func (sim *simulator) applyRandomEvent() {
	target := sim.replicas[sim.random.IntN(len(sim.replicas))]
	switch sim.random.IntN(26) {
	case 0:
		sim.desired = []int{1, 3, 5}[sim.random.IntN(3)]
		sim.recordEvent("size", target)
	case 1:
		sim.desiredSettings = settings{generation: sim.desiredSettings.generation + 1}
		sim.recordEvent("settings", target)
	case 2:
		sim.desiredSettings = settings{generation: sim.desiredSettings.generation + 1, bad: true}
		sim.recordEvent("bad settings", target)
	case 3:
		if target.node {
			target.node, target.diedAt = false, sim.now
			sim.recordEvent("a node dies", target)
		}
	case 4, 5:
		if !target.node {
			target.node = true
			sim.restart(target, 2*tick)
			sim.recordEvent("a node comes back", target)
		}
	case 6:
		if target.volume && sim.random.IntN(3) == 0 {
			target.index = -1
			sim.recordEvent("a volume is lost", target)
		}
	case 7:
		if m := sim.memberOf(target); m != nil && m.started && sim.random.IntN(3) == 0 {
			sim.restart(target, 2*tick) // The next reconcile recreates it with the same volume.
			sim.recordEvent("a StatefulSet is deleted", target)
		}
	case 8:
		if sim.now >= target.startsAt {
			target.startsAt = sim.now + tick
			sim.recordEvent("a container is restarted", target)
		}
	case 9:
		if sim.random.IntN(6) == 0 {
			for _, p := range sim.replicas {
				p.deleted = true
			}
			sim.recordEvent("all claims are deleted", target)
		}
	case 10:
		if sim.quota {
			sim.raiseQuota()
		} else if sim.random.IntN(3) == 0 {
			sim.quota = true
			sim.recordEvent("quota exhausted", target)
		}
	case 11, 12:
		for range 1 + sim.random.IntN(60) {
			sim.tick()
		}
	default:
		sim.reconcile(sim.random.IntN(12) - 8)
		sim.tick()
	}
}

func (sim *simulator) recordEvent(event string, p *replica) {
	sim.cover(event)
	sim.changes++
	sim.log("%s: member %d; %d members desired, settings %+v", event, p.ordinal, sim.desired, sim.desiredSettings)
}

// converge clears all transient faults, corrects bad settings and checks the final state.
func (sim *simulator) converge() {
	sim.log("fault injection stops")
	if sim.desiredSettings.bad {
		sim.desiredSettings = settings{generation: sim.desiredSettings.generation + 1}
	}
	sim.runUntilStable()
	if sim.quota {
		sim.checkUnderQuota()
		sim.raiseQuota()
		sim.runUntilStable()
	}
	if sim.violation == "" && !sim.hasQuorum() {
		sim.cover("quorum permanently lost")
		if sim.random.IntN(2) == 0 {
			sim.requestAndCancelRecovery()
		}
		if !sim.hasQuorum() && !sim.requestRecovery() {
			return
		}
		sim.runUntilStable()
		sim.deleteOrphans()
		sim.runUntilStable()
	}
	if sim.violation == "" {
		sim.checkConverged()
	}
}

// runUntilStable reconciles until nothing has changed for stablePeriod.
func (sim *simulator) runUntilStable() {
	sim.volumesCreated = 0
	end := sim.now + deadline
	for quiet := 0; quiet < stablePeriod && sim.violation == ""; quiet += tick {
		before := sim.changes
		sim.reconcile(-1)
		sim.tick()
		if sim.changes != before {
			quiet = 0
		}
		if sim.now > end {
			sim.violate("the cluster does not converge")
		}
	}
}

// checkUnderQuota checks that a cluster that cannot create volumes still promotes and removes its existing learners.
func (sim *simulator) checkUnderQuota() {
	if !sim.hasQuorum() {
		return
	}
	for _, m := range sim.members {
		if m.learner && len(sim.members) > sim.desired &&
			!slices.ContainsFunc(sim.members, func(o *member) bool { return o.replica.deleted }) {
			sim.violate("surplus learner %d was not removed", m.replica.ordinal)
		}
		if m.learner && sim.runs(m) &&
			!slices.ContainsFunc(sim.members, func(o *member) bool { return !o.learner && !o.replica.deleted }) {
			sim.violate("learner %d was not promoted although the PVCs of all voters are deleted", m.replica.ordinal)
		}
	}
}

// raiseQuota allows volumes to be created again.
func (sim *simulator) raiseQuota() {
	sim.quota = false
	for _, p := range sim.replicas {
		if p.blocked && !p.deleted {
			p.blocked, p.startsAt, p.changed = false, sim.now+2*tick, sim.now
		}
	}
}

func (sim *simulator) checkConverged() {
	if sim.volumesCreated > 2*etcd.MaxMembers {
		sim.violate("%d volumes were created after the last fault", sim.volumesCreated)
	}
	voting, healthy := sim.votes()
	if voting != sim.desired || healthy != sim.desired || len(sim.replicas) != sim.desired ||
		len(sim.members) != sim.desired {
		sim.violate(
			"stuck: %d of %d voters healthy, %d StatefulSets, %d desired",
			healthy,
			voting,
			len(sim.replicas),
			sim.desired,
		)
	}
	for _, p := range sim.replicas {
		if p.desired != sim.desiredSettings {
			sim.violate("stuck: member %d has old settings", p.ordinal)
		}
	}
}
