// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package machines tests clusters whose control plane runs on Machines. Scenarios with more than one controller are skipped
// unless K0S_BINARY points to a real k0s.
package machines

import (
	"os"
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/capichecks"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(capichecks.InSuite(func() int { return framework.Run(m, &lab, "bootstrap", "controlplane-machines") }))
}

const (
	// creationTimeout is how long a new cluster with one controller and its workers may take to become available.
	creationTimeout = 6 * time.Minute
	// conditionTimeout is how long a condition may take to reflect a change.
	conditionTimeout = time.Minute
	// maxWriteOutage is how long writes may fail when one of three members is removed.
	maxWriteOutage = 10 * time.Second
)

// runInParallel runs a mostly idle scenario in parallel with others. It skips the scenario in the core set or without a
// real k0s.
func runInParallel(t *testing.T, expectedDuration time.Duration) {
	t.Helper()
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, expectedDuration)
}

// withoutNode disables the kubelet on controllers.
func withoutNode() framework.Change {
	return framework.Patch(
		"K0sControlPlane",
		`[{op: add, path: /spec/k0sConfigSpec/args/-, value: --enable-worker=false}]`,
	)
}

// whileWriting calls do while a client writes continuously. It fails the test if an acknowledged write is lost, and returns
// the longest write outage.
func whileWriting(t *testing.T, cluster framework.Cluster, do func()) time.Duration {
	t.Helper()
	writer := cluster.StartWriter(t)
	do()
	return writer.Stop(t)
}
