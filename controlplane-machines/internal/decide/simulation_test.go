// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// envUint reads an unsigned integer from an environment variable.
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

// TestSimulation runs random scenarios. SIMULATION_RUNS sets their number. SIMULATION_SEED runs a single scenario and
// prints its trace.
func TestSimulation(t *testing.T) {
	t.Parallel()
	if seed := envUint(t, "SIMULATION_SEED", 0); seed != 0 {
		sc := newScenario(seed)
		t.Logf("seed %d:\n%s", seed, sc.trace(decide.Checks()))
		require.Empty(t, sc.run(decide.Checks(), nil).violation)
		return
	}
	count := envUint(t, "SIMULATION_RUNS", exhaustive.Simulations(1_000))
	if testing.Short() {
		count = min(count, 50)
	} else if raceDetector {
		count = min(count, 1_000)
	}
	seen, failed := runScenarios(decide.Checks(), count)
	t.Logf("Ran %d scenarios of 20 to 80 steps. Scenarios per coverage label:\n%s", count, table(seen))
	if failed != 0 {
		sc := newScenario(failed).minimize(func(sc scenario) bool { return sc.run(decide.Checks(), nil).violation != "" })
		t.Fatalf("seed %d fails (reproduce with SIMULATION_SEED=%d). Minimized trace:\n%s", failed, failed,
			sc.trace(decide.Checks()))
	}
	if testing.Short() {
		return // The sample is too small to cover every situation.
	}
	assert.GreaterOrEqual(t, 2*float64(seen[combinedFaults]), float64(count), combinedFaults)
	for _, name := range requiredCoverage() {
		assert.NotZero(t, seen[name], "no scenario covered %s", name)
	}
}

// TestSimulation_RegressionSeeds runs every seed that has ever failed. Add the seed when you fix a failure.
func TestSimulation_RegressionSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{1_126, 3_606, 28_281, 35_521, 95_881, 492_135, 959_444} {
		assert.Empty(t, newScenario(seed).run(decide.Checks(), nil).violation, "SIMULATION_SEED=%d", seed)
	}
}

// TestSimulation_DetectsDefects verifies that the simulation fails if any check is removed or a past bug is
// reintroduced.
func TestSimulation_DetectsDefects(t *testing.T) {
	t.Parallel()
	if !exhaustive.Enabled() || raceDetector {
		t.Skip("runs up to 100,000 simulations per defect; set EXHAUSTIVE=1 and disable the race detector")
	}
	chains := decide.Defects()
	for i, check := range decide.Checks() {
		chains["Without"+check.Name] = slices.Delete(decide.Checks(), i, i+1)
	}
	for _, name := range slices.Sorted(maps.Keys(chains)) {
		t.Run(name, func(t *testing.T) {
			_, failed := runScenarios(chains[name], envUint(t, "SIMULATION_RUNS", exhaustive.Simulations(1_000)))
			require.NotZero(t, failed, "the defect was not detected")
			t.Logf("seed %d fails: %s", failed, newScenario(failed).run(chains[name], nil).violation)
		})
	}
}

// runScenarios runs the seeds 1 to count in parallel. It returns the coverage counts and a failing seed, or 0.
func runScenarios(chain decide.Chain, count uint64) (map[string]int, uint64) {
	var next, failed atomic.Uint64
	var mutex sync.Mutex
	var wait sync.WaitGroup
	total := map[string]int{}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // The live heap is small.
	for range runtime.GOMAXPROCS(0) {
		wait.Go(func() {
			seen := map[string]int{}
			for seed := next.Add(1); seed <= count && failed.Load() == 0; seed = next.Add(1) {
				result := newScenario(seed).run(chain, nil)
				for _, name := range result.coverage {
					seen[name]++
				}
				if result.violation != "" {
					failed.CompareAndSwap(0, seed)
				}
			}
			mutex.Lock()
			defer mutex.Unlock()
			for name, n := range seen {
				total[name] += n
			}
		})
	}
	wait.Wait()
	return total, failed.Load()
}

// requiredCoverage lists the faults, actions and wait reasons that the scenarios must exercise.
func requiredCoverage() []string {
	list := []string{
		"crash",
		"an outage of days",
		"stale read",
		"learner",
		"died while joining",
		"lost machine",
		"member list",
		"follows a message",
		"manual hook removal",
		"replicas",
		"version",
		"template",
		"bad config",
		"revert",
		"strategy",
		"mark",
		"health check",
		"deletion",
		"machine failure",
		"freeze",
		"restart machine",
		"balancer",
		"misroute",
		"unlabel",
		"first etcd stuck",
		"restart",
		"certificates",
		"endpoint",
		"kubectl delete machine",
		"force delete",
		"delete EtcdMember",
		"lose status",
		"recreated",
		"replace control plane",
		"restore",
		"outdated backup",
		"copy",
		"Inherit",
		"Finalize",
		"Standby DeletionBlocked",
		"Standby NotReferenced",
		"Quarantine Copied",
		"QueryEtcd OrphanedMember",
		"copied manifest",
		"converged",
		"quorum permanently lost",
		"Create Initializing",
		"Create ScalingUp",
		"Create RollingOut",
		"Delete ScalingDown",
		"Delete RollingOut",
		"Delete PartiallyCreated",
		"Delete JoinTimedOut",
		"Delete Unhealthy",
		"Delete NotJoined",
		"Delete Deleting",
		"RequestLeave OrphanedMember",
		"RequestLeave LeaveRequested",
		"Evict LeaveRequested",
		"RevokeToken WaitingForJoin",
		"QueryEtcd WaitingForEtcd",
		"QueryEtcd LeaveRequested",
		"RemoveObjects MemberLeft",
		"Release ClusterDeleted",
		"Release NoMembers",
		"Release NeverJoined",
		"Release MemberLeft",
		"EndUpdate UpdateCanceled",
		"EndUpdate UpdateFailed",
		"RecordRelease Updated",
		"DeletePlan UpdateCanceled",
		"Nothing UpToDate",
		"Nothing DeletionCompleted",
	}
	for _, check := range decide.Checks() {
		for _, reason := range check.WaitReasons {
			// Other hooks are not simulated, and upgrade_backup_test.go simulates the backup before an upgrade.
			if reason != decide.ReasonWaitingForOtherHooks && reason != rollback.WaitingForBackupReason {
				list = append(list, "Wait "+reason)
			}
		}
	}
	return list
}

// minimize removes the steps that are not needed to reproduce a failure.
func (sc scenario) minimize(fails func(scenario) bool) scenario {
	for size := len(sc.steps) / 2; size > 0; size /= 2 {
		for from := 0; from+size <= len(sc.steps); {
			shorter := sc
			shorter.steps = slices.Delete(slices.Clone(sc.steps), from, from+size)
			if fails(shorter) {
				sc = shorter
			} else {
				from += size
			}
		}
	}
	return sc.simplify(fails)
}

// simplify selects the simplest initial state that still fails.
func (sc scenario) simplify(fails func(scenario) bool) scenario {
	for _, simplification := range []func(*scenario){
		func(sc *scenario) { sc.failurePercent = 0 },
		func(sc *scenario) { sc.domains = nil },
		func(sc *scenario) { sc.externalStorage = false },
		func(sc *scenario) { sc.members, sc.replicas = 3, 3 },
		func(sc *scenario) { sc.members, sc.replicas = 1, 1 },
	} {
		shorter := sc
		simplification(&shorter)
		if fails(shorter) {
			sc = shorter
		}
	}
	return sc
}

func table(seen map[string]int) string {
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(seen)) {
		fmt.Fprintf(&out, "%8d  %s\n", seen[name], name)
	}
	return out.String()
}
