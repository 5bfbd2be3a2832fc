// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package machines is what must hold of clusters whose control plane runs on machines of its own.
// What has more than one controller needs a real k0s (K0S_BINARY) and is skipped, saying so, without one.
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
	// fromNothing is how long a cluster of one controller may take to work with its workers.
	fromNothing = 6 * time.Minute
	// requestPatience is how long a condition may take to follow what is so already.
	requestPatience = time.Minute
	// tolerable is how long nothing can be written when one of three members goes.
	tolerable = 10 * time.Second
)

// waits marks a scenario that mostly waits, for about so long, so that others run beside it. The core set is without it.
func waits(t *testing.T, takes time.Duration) {
	t.Helper()
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, takes)
}

// withoutNode is a Change that keeps the kubelet off the controllers.
func withoutNode() framework.Change {
	return framework.Patch(
		"K0sControlPlane",
		`[{op: add, path: /spec/k0sConfigSpec/args/-, value: --enable-worker=false}]`,
	)
}

// whileWriting does something while a client writes all the time. It fails the test if something that was acknowledged is
// lost, and returns the longest time in which nothing could be written.
func whileWriting(t *testing.T, cluster framework.Cluster, do func()) time.Duration {
	t.Helper()
	writer := cluster.StartWriter(t)
	do()
	return writer.Stop(t)
}
