// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/controller"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

const (
	// fleetSize is the number of Clusters. FLEET_SIZE overrides it.
	fleetSize = 100
	// fleetReplicas is the number of controllers per Cluster.
	fleetReplicas = 3
	// createInterval is the time between the creation of two Clusters.
	createInterval = 4 * time.Second
	// round is longer than the manager's polling intervals, except for the konnectivity check.
	round = 30 * time.Second
)

// BenchmarkFleet creates 100 Clusters with 3 controllers each, leaves them idle, and reports the resource use. Run
// it on an idle host, because load on the API server inflates reconcile times.
//
// It runs the released manager with default flags, webhooks and the workload cache, but without leader election. The
// management cluster is envtest. Package double simulates everything else, with one TLS endpoint per Cluster. The
// simulated components are faster than real ones, which increases the concurrent load.
//
// Clusters are created at a rate that leaves two cores half idle: the manager is limited to 100 requests per second, a
// control plane needs about 100 requests, and each takes the API server 10 ms. At a higher rate, the benchmark would
// mostly measure queuing.
//
// See [program.Program.Measure] for the metrics.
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
