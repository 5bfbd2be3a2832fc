// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os"
	"runtime/debug"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Fleet is many clusters that a program looks after.
type Fleet interface {
	// Create asks for all of them.
	Create(b *testing.B)
	// Missing tells about one that is not as asked for yet; empty when all are.
	Missing(b *testing.B) string
	// Touch makes the program look at each once more, and returns how many passes that takes at least.
	Touch(b *testing.B) int
}

// Limits are what a program may cost with a fleet.
type Limits struct {
	// Controller is the one whose passes count.
	Controller string
	// P99 is in milliseconds, for 99 of 100 passes. The bound of a bucket of the metric gives an exact verdict.
	P99 float64
	// Unit is what writes are counted by, and Units how many of it there are.
	Unit  string
	Units int
	// Writes is for one unit, from nothing to up to date and at rest. At rest there may be none.
	Writes float64
	// Memory is resident, in MiB.
	Memory float64
	// Round is longer than the pause between any two looks at the same cluster.
	Round time.Duration
}

// enough is how long a fleet may take after the last cluster was asked for.
const enough = 20 * time.Minute

// Measure lets a program bring up a fleet, leaves it alone then, and looks at each cluster once more. It reports
//
//   - p99-ms: the 99th percentile of the passes of the controller, from the first cluster until all are at rest.
//   - writes/<unit>: all requests of the program to the management cluster but reads, in that time.
//   - idle-writes: such requests to any cluster in a round in which every cluster is looked at again.
//   - rss-MiB: the highest resident memory of the program's process.
//   - passes/<unit>, s-to-up-to-date, from when the last cluster was asked for, ms/write, how long the API server took for
//     a write of anybody, and stolen-%, the share of the processors' time that the host of this machine spent on others:
//     for information. They tell a slow program from a slow machine.
func (p *Program) Measure(b *testing.B, fleet Fleet, limits Limits) {
	b.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // What is played takes its time from the same cores.
	before, server, host := p.Metrics(b), p.serverMetrics(b), processorsNow(b)
	fleet.Create(b)
	took := p.arrives(b, fleet, limits.Round)
	now, serverNow := p.Metrics(b), p.serverMetrics(b)
	passes := now.passes(limits.Controller).since(before.passes(limits.Controller))
	management := serverOf(b, p.environment.Config).Host
	units := float64(limits.Units)
	figures := []figure{
		info("s-to-up-to-date", took.Seconds()),
		info("passes/"+limits.Unit, passes.count()/units),
		info("ms/write", serverNow.writeTime(server)),
		info("stolen-%", processorsNow(b).stolenSince(host)),
		{"p99-ms", passes.quantile(0.99) * 1000, limits.P99},
		{"writes/" + limits.Unit, (now.writes(management) - before.writes(management)) / units, limits.Writes},
		{"idle-writes", p.idleWrites(b, fleet, limits), 0},
		{"rss-MiB", p.memory(b), limits.Memory},
	}
	report(b, figures)
	if b.Failed() {
		b.Logf("passes by time:\n%s\nwritten by all:\n%s", passes, serverNow.written(server))
	}
}

// arrives waits until every cluster is as asked for, tells how long that took, and waits until nothing was written for a
// round.
func (p *Program) arrives(b *testing.B, fleet Fleet, round time.Duration) time.Duration {
	b.Helper()
	started := time.Now()
	for missing := fleet.Missing(b); missing != ""; missing = fleet.Missing(b) {
		if b.Failed() || time.Since(started) > enough {
			require.FailNow(b, "not up to date", missing)
		}
		time.Sleep(time.Second)
	}
	took := time.Since(started)
	for before := -1.0; before != p.Metrics(b).writes(""); {
		require.Less(b, time.Since(started), enough, "it does not come to rest")
		before = p.Metrics(b).writes("")
		time.Sleep(round)
	}
	return took
}

func (p *Program) idleWrites(b *testing.B, fleet Fleet, limits Limits) float64 {
	b.Helper()
	before := p.Metrics(b)
	wanted := fleet.Touch(b)
	time.Sleep(limits.Round)
	now := p.Metrics(b)
	looks := now.passes(limits.Controller).since(before.passes(limits.Controller)).count()
	require.GreaterOrEqual(b, looks, float64(wanted), "every cluster was looked at")
	return now.writes("") - before.writes("")
}

// FleetSize is how many clusters a fleet has: what the environment variable FLEET_SIZE says, else usual.
func FleetSize(b *testing.B, usual int) int {
	b.Helper()
	text, set := os.LookupEnv("FLEET_SIZE")
	if !set {
		return usual
	}
	size, err := strconv.Atoi(text)
	require.NoError(b, err, "FLEET_SIZE")
	return size
}
