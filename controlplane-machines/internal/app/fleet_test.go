// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/controller"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

const (
	// fleetSize is the number of Clusters; the environment variable FLEET_SIZE says another.
	fleetSize = 100
	// fleetReplicas is the number of controllers of each.
	fleetReplicas = 3
	// arrival is the time between two Clusters.
	arrival = 4 * time.Second
	// round is longer than the pause between any two looks of the manager at the same control plane, but that for
	// konnectivity agents.
	round = 30 * time.Second
)

// BenchmarkFleet lets the manager bring up 100 Clusters with 3 controllers each, one asked for every arrival, and leaves
// them alone then. It fails when a limit is broken: see the constants above. It wants a machine that does nothing else:
// passes wait for whatever holds up the API server.
//
// What is ours is the program as it is shipped, with all defaults, its webhooks and its workload cache; only leader election
// is off. It has the real API server of envtest as management cluster. The outside world is played by
// package double, a Double and a Front for each Cluster: Cluster API's core as far as it writes what the manager reads, the
// bootstrap and the infrastructure provider, and k0s with its API server, which the manager reaches by TLS at an address of
// its own. All of them are faster than the real ones, which is the harder case: more happens at the same time.
//
// The Clusters come one after the other, and so that two cores have half of their time left: the manager limits itself to 100
// requests a second, a control plane takes a hundred in all, and each keeps the API server busy for 10 ms. If more is asked
// for at once, a pass mostly waits for its turn, and its time tells nothing.
//
// What is measured is told at [program.Program.Measure].
func BenchmarkFleet(b *testing.B) {
	size := program.FleetSize(b, fleetSize)
	manager := startManager(b)
	for b.Loop() {
		manager.Measure(b, newFleet(b, size), program.Limits{
			Controller: controller.Kind, P99: 200,
			Unit: "machine", Units: size * fleetReplicas, Writes: 40,
			Memory: 100 + 0.5*float64(size), Round: round,
		})
	}
}
