// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package upgrades tests upgrades between two Kubernetes minor versions, by replacement and in place. Most scenarios are
// skipped unless K0S_PREVIOUS_BINARY points to a k0s release of the previous minor version.
package upgrades

import (
	"os"
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

// rolloutTimeout is how long a cluster may take to become available or to complete a rollout.
const rolloutTimeout = 15 * time.Minute

// releases returns the releases to upgrade from and to, and runs the scenario in parallel with others.
func releases(t *testing.T, expectedDuration time.Duration) (from, to framework.Release) {
	t.Helper()
	framework.SkipIfCoreOnly(t)
	from, to = lab.MinorUpgrade(t)
	lab.Parallel(t, expectedDuration)
	return from, to
}
