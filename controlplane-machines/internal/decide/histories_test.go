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
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// number reads a number from the environment.
func number(t *testing.T, name string, otherwise uint64) uint64 {
	t.Helper()
	text, set := os.LookupEnv(name)
	if !set {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	require.NoError(t, err, name)
	return n
}

// TestHistories plays random histories. SIMULATION_RUNS sets their number; SIMULATION_SEED plays the one with that seed and prints it.
func TestHistories(t *testing.T) {
	t.Parallel()
	if seed := number(t, "SIMULATION_SEED", 0); seed != 0 {
		h := newHistory(seed)
		t.Logf("history %d:\n%s", seed, h.script(decide.Checks()))
		require.Empty(t, h.play(decide.Checks(), nil).violation)
		return
	}
	count := number(t, "SIMULATION_RUNS", exhaustive.Simulations())
	if testing.Short() || raceDetector {
		count = min(count, 1_000)
	}
	seen, failed := playAll(decide.Checks(), count)
	t.Logf("%d histories of 20 to 59 steps, and then a still world. How many contained:\n%s", count, table(seen))
	if failed != 0 {
		h := newHistory(failed).shorten(func(h history) bool { return h.play(decide.Checks(), nil).violation != "" })
		t.Fatalf("history %d fails (SIMULATION_SEED=%d plays it alone). What matters of it:\n%s", failed, failed,
			h.script(decide.Checks()))
	}
	assert.GreaterOrEqual(t, 2*float64(seen[hardHistory]), float64(count), hardHistory)
	for _, what := range expected() {
		assert.NotZero(t, seen[what], "no history contained: %s", what)
	}
}

// TestHistories_RegressionSeeds runs every seed that has ever failed. Add the seed when you fix a failure.
func TestHistories_RegressionSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{492_135, 959_444} {
		assert.Empty(t, newHistory(seed).play(decide.Checks(), nil).violation, "SIMULATION_SEED=%d", seed)
	}
}

// TestHistoriesFindDefects: some history fails without each check of the chain, and with each mistake that was made before.
func TestHistoriesFindDefects(t *testing.T) {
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
			_, failed := playAll(chains[name], number(t, "SIMULATION_RUNS", exhaustive.Simulations()))
			require.NotZero(t, failed, "no history fails")
			t.Logf("history %d fails: %s", failed, newHistory(failed).play(chains[name], nil).violation)
		})
	}
}

// playAll plays the histories 1 to count on all processors. It returns what they contained, and one that failed.
func playAll(chain decide.Chain, count uint64) (map[string]int, uint64) {
	var next, failed atomic.Uint64
	var mutex sync.Mutex
	var wait sync.WaitGroup
	total := map[string]int{}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // What is kept is little.
	for range runtime.GOMAXPROCS(0) {
		wait.Go(func() {
			seen := map[string]int{}
			for seed := next.Add(1); seed <= count && failed.Load() == 0; seed = next.Add(1) {
				result := newHistory(seed).play(chain, nil)
				for _, what := range result.seen {
					seen[what]++
				}
				if result.violation != "" {
					failed.CompareAndSwap(0, seed)
				}
			}
			mutex.Lock()
			defer mutex.Unlock()
			for what, n := range seen {
				total[what] += n
			}
		})
	}
	wait.Wait()
	return total, failed.Load()
}

// expected is what must have been tried: every fault, every action, every reason to wait.
func expected() []string {
	list := []string{
		"crash",
		"an outage of days",
		"stale read",
		"learner",
		"died while joining",
		"lost machine",
		"etcd's own list",
		"follows a message",
		"lets a machine go",
		"replicas",
		"version",
		"template",
		"flaw",
		"revert",
		"strategy",
		"mark",
		"health check",
		"deletion",
		"lose",
		"freeze",
		"return",
		"balancer",
		"astray",
		"unlabel",
		"first etcd stuck",
		"restart",
		"certificates",
		"endpoint",
		"kubectl delete machine",
		"tear out",
		"forget",
		"lose status",
		"made again",
		"copied manifest",
		"converged",
		"quorum lost for good",
		"Create Initializing",
		"Create ScalingUp",
		"Create RollingOut",
		"Delete ScalingDown",
		"Delete RollingOut",
		"Delete HalfMade",
		"Delete JoinTimedOut",
		"Delete Unhealthy",
		"Delete NotJoined",
		"Delete Deleting",
		"RequestLeave StrayMember",
		"RequestLeave LeaveRequested",
		"Evict LeaveRequested",
		"RevokeToken WaitingForJoin",
		"AskEtcd WaitingForEtcd",
		"AskEtcd LeaveRequested",
		"RemoveObjects MemberLeft",
		"Release ClusterDeleted",
		"Release NoMembers",
		"Release NeverJoined",
		"Release MemberLeft",
		"Nothing AsWanted",
		"Nothing DeletionCompleted",
	}
	for _, check := range decide.Checks() {
		for _, reason := range check.Waits {
			if reason != decide.ReasonWaitingForOtherHooks { // Nobody plays them.
				list = append(list, "Wait "+reason)
			}
		}
	}
	return list
}

// shorten leaves out of a history whatever it fails without.
func (h history) shorten(fails func(history) bool) history {
	for size := len(h.steps) / 2; size > 0; size /= 2 {
		for from := 0; from+size <= len(h.steps); {
			shorter := h
			shorter.steps = slices.Delete(slices.Clone(h.steps), from, from+size)
			if fails(shorter) {
				h = shorter
			} else {
				from += size
			}
		}
	}
	return h.simplify(fails)
}

// simplify starts a history as plainly as it still fails.
func (h history) simplify(fails func(history) bool) history {
	for _, plainer := range []func(*history){
		func(h *history) { h.misery = 0 },
		func(h *history) { h.domains = nil },
		func(h *history) { h.elsewhere = false },
		func(h *history) { h.members, h.replicas = 3, 3 },
		func(h *history) { h.members, h.replicas = 1, 1 },
	} {
		shorter := h
		plainer(&shorter)
		if fails(shorter) {
			h = shorter
		}
	}
	return h
}

func table(seen map[string]int) string {
	var out strings.Builder
	for _, what := range slices.Sorted(maps.Keys(seen)) {
		fmt.Fprintf(&out, "%8d  %s\n", seen[what], what)
	}
	return out.String()
}
