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

// TestHistories plays random histories of members, volumes, nodes, managers and people. SIMULATION_RUNS sets their number; SIMULATION_SEED
// plays the one with that seed and prints it.
func TestHistories(t *testing.T) {
	t.Parallel()
	if seed := number(t, "SIMULATION_SEED", 0); seed != 0 {
		var lines []string
		w := play(seed, func(line string) {
			if len(lines) == 0 || lines[len(lines)-1][8:] != line[8:] {
				lines = append(lines, line)
			}
		})
		t.Logf("history %d:\n%s", seed, strings.Join(lines, "\n"))
		require.Empty(t, w.violation)
		return
	}
	count := number(t, "SIMULATION_RUNS", exhaustive.Simulations())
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
				w := play(seed, nil)
				if w.violation != "" {
					failed.CompareAndSwap(0, seed)
				}
				mutex.Lock()
				for what := range w.seen {
					seen[what]++
				}
				mutex.Unlock()
			}
		})
	}
	wait.Wait()
	if seed := failed.Load(); seed != 0 {
		t.Fatalf("history %d fails: %s; SIMULATION_SEED=%d plays it alone", seed, play(seed, nil).violation, seed)
	}
	for _, what := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%8d  %s", seen[what], what)
	}
	for _, what := range []string{
		"Rest", "Wait", "Add", "Promote", "Yield", "Remove", "Clear", "Roll", "crash", "size", "settings", "bad settings",
		"a node dies", "a node comes back", "a volume is lost", "a StatefulSet is deleted", "quorum lost for good",
		"all claims are deleted", "a quota", "gives no member up", "Stop", "Isolate", "Settle",
	} {
		assert.NotZero(t, seen[what], "no history contained: %s", what)
	}
}

// TestHistories_RegressionSeeds runs every seed that has ever failed. Add the seed when you fix a failure.
func TestHistories_RegressionSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{34_076} {
		assert.Empty(t, play(seed, nil).violation, "SIMULATION_SEED=%d", seed)
	}
}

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

// play plays a history, and then lets the world stand still until it has come to rest.
func play(seed uint64, trace func(string)) *world {
	w := newWorld(seed, trace)
	for range 20 + w.random.IntN(60) {
		w.happen()
		if w.violation != "" {
			return w
		}
	}
	w.standStill()
	return w
}

func (w *world) happen() {
	some := w.places[w.random.IntN(len(w.places))]
	switch w.random.IntN(26) {
	case 0:
		w.wanted = []int{1, 3, 5}[w.random.IntN(3)]
		w.happened("size", some)
	case 1:
		w.wish = settings{generation: w.wish.generation + 1}
		w.happened("settings", some)
	case 2:
		w.wish = settings{generation: w.wish.generation + 1, bad: true}
		w.happened("bad settings", some)
	case 3:
		if some.node {
			some.node, some.diedAt = false, w.now
			w.happened("a node dies", some)
		}
	case 4, 5:
		if !some.node {
			some.node = true
			w.restart(some, 2*tick)
			w.happened("a node comes back", some)
		}
	case 6:
		if some.volume && w.random.IntN(3) == 0 {
			some.index = -1
			w.happened("a volume is lost", some)
		}
	case 7:
		if m := w.memberOf(some); m != nil && m.started && w.random.IntN(3) == 0 {
			w.restart(some, 2*tick) // The next pass makes it again, and the volume stays.
			w.happened("a StatefulSet is deleted", some)
		}
	case 8:
		if w.now >= some.startsAt {
			some.startsAt = w.now + tick
			w.happened("a container is restarted", some)
		}
	case 9:
		if w.random.IntN(6) == 0 {
			for _, p := range w.places {
				p.deleted = true
			}
			w.happened("all claims are deleted", some)
		}
	case 10:
		if w.quota {
			w.raiseQuota()
		} else if w.random.IntN(3) == 0 {
			w.quota = true
			w.happened("a quota", some)
		}
	case 11, 12:
		for range 1 + w.random.IntN(60) {
			w.tick()
		}
	default:
		w.pass(w.random.IntN(12) - 8)
		w.tick()
	}
}

func (w *world) happened(what string, p *place) {
	w.saw(what)
	w.changes++
	w.log("%s: seat %d; %d members wanted, settings %+v", what, p.number, w.wanted, w.wish)
}

// standStill ends all faults but those that are for good, corrects bad settings and waits.
func (w *world) standStill() {
	w.log("the world stands still")
	if w.wish.bad {
		w.wish = settings{generation: w.wish.generation + 1}
	}
	w.rest()
	if w.quota {
		w.judgeStuck()
		w.raiseQuota()
		w.rest()
	}
	if w.violation == "" && !w.holds() {
		w.saw("quorum lost for good") // What has died for good has taken it along.
		if w.random.IntN(2) == 0 {
			w.hesitates()
		}
		if !w.holds() && !w.goesOn() {
			return
		}
		w.rest()
		w.tidies()
		w.rest()
	}
	if w.violation == "" {
		w.judge()
	}
}

// rest waits until nothing changes any more.
func (w *world) rest() {
	w.made = 0
	end := w.now + deadline
	for quiet := 0; quiet < rest && w.violation == ""; quiet += tick {
		before := w.changes
		w.pass(-1)
		w.tick()
		if w.changes != before {
			quiet = 0
		}
		if w.now > end {
			w.violate("the world does not come to rest")
		}
	}
}

// judgeStuck looks at a cluster that may not have all members that are wanted: what it has is used.
func (w *world) judgeStuck() {
	if !w.holds() {
		return
	}
	for _, m := range w.members {
		if m.learner && len(w.members) > w.wanted &&
			!slices.ContainsFunc(w.members, func(o *member) bool { return o.place.deleted }) {
			w.violate("member %d is not wanted and stays", m.place.number)
		}
		if m.learner && w.runs(m) &&
			!slices.ContainsFunc(w.members, func(o *member) bool { return !o.learner && !o.place.deleted }) {
			w.violate("member %d does not vote, and no voter may start again", m.place.number)
		}
	}
}

// raiseQuota lets all volumes be made.
func (w *world) raiseQuota() {
	w.quota = false
	for _, p := range w.places {
		if p.refused && !p.deleted {
			p.refused, p.startsAt, p.changed = false, w.now+2*tick, w.now
		}
	}
}

func (w *world) judge() {
	if w.made > 2*etcd.MaxMembers {
		w.violate("%d volumes are made in a still world", w.made)
	}
	voting, working := w.votes()
	if voting != w.wanted || working != w.wanted || len(w.places) != w.wanted || len(w.members) != w.wanted {
		w.violate("stuck: %d of %d members work, %d seats, %d wanted", working, voting, len(w.places), w.wanted)
	}
	for _, p := range w.places {
		if p.wanted != w.wish {
			w.violate("stuck: member %d has old settings", p.number)
		}
	}
}
