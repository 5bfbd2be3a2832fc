// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"testing"
	"time"
)

// NotCore skips what a change seldom breaks, unless all scenarios are asked for.
func SkipIfCoreOnly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped: not of the core set")
	}
}

// Patient tells that scenarios take as long as things do outside of the lab (LONG=1), as they do once a night.
func LongRun() bool { return os.Getenv("LONG") != "" }

// Pause lets time pass in which nothing must happen: a short one, or, for the patient, the one that really matters.
func Sleep(short, patient time.Duration) {
	if LongRun() {
		short = patient
	}
	time.Sleep(short)
}

// Step is one of the things that a cluster lives through in a test, one after the other. When it fails the test ends: the
// steps after it would fail for the same reason. It can be run alone, by its name behind that of the test.
func (c Cluster) Step(t *testing.T, name string, run func(*testing.T, Cluster)) {
	t.Helper()
	if !t.Run(name, func(t *testing.T) { run(t, c) }) {
		t.FailNow()
	}
}
