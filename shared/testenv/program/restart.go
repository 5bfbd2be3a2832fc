// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"runtime/debug"
	"sync"
	"testing"
	"time"
)

// Outage makes a healthy cluster fail, calls during, and returns the time from the failure until the manager has
// reported it. The cluster is healthy again when Outage returns.
type Outage func(during func()) time.Duration

// MeasureRestart creates a fleet, waits until it is idle, and restarts the manager. It enforces no limits and reports:
//
//   - s-to-create and s-to-up-to-date: the time to submit the clusters, and the time from then until all are up to date.
//   - rss-MiB and restart-rss-MiB: the peak resident memory before and after the restart.
//   - restart-writes: the writes to any cluster, including Events, from the restart until the manager is idle.
//   - s-to-report: the longest time to report one of the consecutive outages during the creation.
//   - restart-s-to-report: the time to report an outage that begins at a restart. This is a second restart, so that the
//     report does not count toward restart-writes.
func (p *Program) MeasureRestart(b *testing.B, fleet Fleet, round time.Duration, outage Outage) {
	b.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // The simulation shares CPUs with the manager.
	// Results are also logged, because Go omits the metrics of a benchmark that fails later.
	measured := func(name string, value float64) {
		b.ReportMetric(value, name)
		b.Log(info(name, value))
	}
	stopOutages := repeat(b.Context(), outage)
	defer stopOutages()
	started := time.Now()
	fleet.Create(b)
	measured("s-to-create", time.Since(started).Seconds())
	measured("s-to-up-to-date", waitUntilUpToDate(b, fleet).Seconds())
	measured("s-to-report", stopOutages().Seconds())
	p.waitUntilIdle(b, fleet, round)
	measured("rss-MiB", p.memory(b))

	server := p.serverMetrics(b)
	p.Restart(b)
	time.Sleep(2 * round) // Covers the initial list and the first probes of every cluster.
	p.waitUntilIdle(b, fleet, round)
	measured("restart-writes", p.Metrics(b).writes(""))
	measured("restart-rss-MiB", p.memory(b))
	written := p.serverMetrics(b).written(server)
	measured("restart-s-to-report", outage(func() { p.Restart(b) }).Seconds())
	b.Logf("writes by all clients after the restart:\n%s", written)
}

// repeat causes outages until the returned function is called, which returns the longest time to report one.
func repeat(ctx context.Context, outage Outage) func() time.Duration {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	var longest time.Duration
	running.Go(func() {
		for ctx.Err() == nil {
			longest = max(longest, outage(func() {}))
		}
	})
	return func() time.Duration {
		cancel()
		running.Wait()
		return longest
	}
}
