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

// Fleet is a set of clusters that a manager reconciles in a benchmark.
type Fleet interface {
	// Create creates all clusters.
	Create(b *testing.B)
	// Missing describes a cluster that is not up to date, or returns "" if all are.
	Missing(b *testing.B) string
	// Touch triggers a reconcile of every cluster and returns the minimum number of reconciles to expect.
	Touch(b *testing.B) int
}

// Limits contains the resource budget of a manager for a fleet.
type Limits struct {
	// Controller is the name of the controller whose reconciles are measured.
	Controller string
	// P99 limits the 99th percentile of the reconcile duration, in milliseconds. Use a histogram bucket boundary for an
	// exact result.
	P99 float64
	// Unit names the unit for Writes, such as "cluster". Units is the number of units in the fleet.
	Unit  string
	Units int
	// Writes limits the writes per unit, excluding Events, from creation until the fleet is idle.
	Writes float64
	// Memory limits the peak resident memory, in MiB.
	Memory float64
	// Round must exceed the longest interval between two reconciles of a cluster.
	Round time.Duration
}

// fleetTimeout limits how long a fleet may take to converge after the last cluster is created.
const fleetTimeout = 20 * time.Minute

// Measure creates a fleet, waits until it is idle, and triggers one more reconcile of each cluster. It reports:
//
//   - p99-ms: the 99th percentile of the reconcile duration until the fleet is idle.
//   - writes/<unit>: the manager's writes to the management cluster in that period, excluding Events.
//   - events/<unit>: the Events created in that period.
//   - idle-writes: writes to any cluster, including Events, while the idle fleet is reconciled again. The limit is zero.
//   - rss-MiB: the manager's peak resident memory.
//
// To distinguish a slow manager from a slow machine, it also reports reconciles/<unit>, s-to-up-to-date (after the last
// cluster is created), ms/write (the API server's mean write latency) and stolen-% (CPU steal time).
func (p *Program) Measure(b *testing.B, fleet Fleet, limits Limits) {
	b.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // The simulation shares CPUs with the manager.
	before, server, host := p.Metrics(b), p.serverMetrics(b), readCPUTimes(b)
	fleet.Create(b)
	took := p.waitUntilIdle(b, fleet, limits.Round)
	now, serverNow := p.Metrics(b), p.serverMetrics(b)
	reconciles := now.reconciles(limits.Controller).since(before.reconciles(limits.Controller))
	management := serverOf(b, p.environment.Config).Host
	units := float64(limits.Units)
	// Client metrics have no resource label, so count Events on the server. The simulated components create none.
	events := serverNow.writtenSince(server)["POST events"].count
	measurements := []measurement{
		info("s-to-up-to-date", took.Seconds()),
		info("reconciles/"+limits.Unit, reconciles.count()/units),
		info("events/"+limits.Unit, events/units),
		info("ms/write", serverNow.writeTime(server)),
		info("stolen-%", readCPUTimes(b).stolenSince(host)),
		{"p99-ms", reconciles.quantile(0.99) * 1000, limits.P99},
		{"writes/" + limits.Unit, (now.writes(management) - before.writes(management) - events) / units, limits.Writes},
		{"idle-writes", p.idleWrites(b, fleet, limits), 0},
		{"rss-MiB", p.memory(b), limits.Memory},
	}
	if report(b, measurements) || b.Failed() {
		b.Logf("reconciles by duration:\n%s\nwrites by all clients:\n%s", reconciles, serverNow.written(server))
	}
}

// waitUntilIdle waits until all clusters are up to date and a full round has no writes. It returns the time until the
// clusters were up to date.
func (p *Program) waitUntilIdle(b *testing.B, fleet Fleet, round time.Duration) time.Duration {
	b.Helper()
	started := time.Now()
	took := waitUntilUpToDate(b, fleet)
	for before := -1.0; before != p.Metrics(b).writes(""); {
		require.Less(b, time.Since(started), fleetTimeout, "the manager should stop writing")
		before = p.Metrics(b).writes("")
		time.Sleep(round)
	}
	return took
}

func waitUntilUpToDate(b *testing.B, fleet Fleet) time.Duration {
	b.Helper()
	started := time.Now()
	for missing := fleet.Missing(b); missing != ""; missing = fleet.Missing(b) {
		if b.Failed() || time.Since(started) > fleetTimeout {
			require.FailNow(b, "not up to date", missing)
		}
		time.Sleep(time.Second)
	}
	return time.Since(started)
}

func (p *Program) idleWrites(b *testing.B, fleet Fleet, limits Limits) float64 {
	b.Helper()
	before := p.Metrics(b)
	expected := fleet.Touch(b)
	time.Sleep(limits.Round)
	now := p.Metrics(b)
	reconciles := now.reconciles(limits.Controller).since(before.reconciles(limits.Controller)).count()
	require.GreaterOrEqual(b, reconciles, float64(expected), "every cluster should be reconciled")
	return now.writes("") - before.writes("")
}

// FleetSize returns the value of the environment variable FLEET_SIZE, or defaultSize if it is unset.
func FleetSize(b *testing.B, defaultSize int) int {
	b.Helper()
	text, set := os.LookupEnv("FLEET_SIZE")
	if !set {
		return defaultSize
	}
	size, err := strconv.Atoi(text)
	require.NoError(b, err, "FLEET_SIZE")
	return size
}
