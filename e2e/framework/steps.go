// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"testing"
	"time"
)

// SkipIfCoreOnly skips the test when only the core scenarios are selected (CORE=1 or -short).
func SkipIfCoreOnly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped: not a core scenario")
	}
}

// LongRun reports whether LONG is set. Long runs use realistic outage durations and include the slowest scenarios.
func LongRun() bool { return os.Getenv("LONG") != "" }

// Sleep sleeps for the long duration in a [LongRun], and for the short duration otherwise.
func Sleep(short, long time.Duration) {
	if LongRun() {
		short = long
	}
	time.Sleep(short)
}

// Step runs a subtest on the cluster. If the step fails, the parent test stops, because later steps would fail for the same
// reason. Select a single step with -run <test>/<step>.
func (c Cluster) Step(t *testing.T, name string, run func(*testing.T, Cluster)) {
	t.Helper()
	if !t.Run(name, func(t *testing.T) { run(t, c) }) {
		t.FailNow()
	}
}
