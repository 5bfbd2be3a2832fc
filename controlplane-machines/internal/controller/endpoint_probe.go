// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
)

const (
	// probeInterval is the interval between endpoint probes. probeRetryInterval applies after a failure.
	probeInterval, probeRetryInterval = time.Minute, 10 * time.Second
	// probeFailureThreshold is the number of consecutive failures before the endpoint is reported as unreachable. A load
	// balancer needs time to notice a removed controller.
	probeFailureThreshold = 3
	// mismatchClearThreshold is the number of consecutive probes that must not reach a different cluster before a mismatch
	// is cleared. A load balancer alternates between its backends.
	mismatchClearThreshold = 10
)

// probeState tracks the results of the endpoint probes.
type probeState struct {
	next     time.Time
	failures int
	// unreachable is true if the existing connections failed as well.
	unreachable bool
	// cause is the probe error. It is set once the failure threshold is reached.
	cause string
}

// clusterMismatch records that a probe reached a different cluster, and how many probes remain until that is cleared.
type clusterMismatch struct {
	cluster    types.UID
	probesLeft int
}

func (s *clusterMismatch) observe(responding, known types.UID) {
	s.probesLeft = max(0, s.probesLeft-1)
	if responding != "" && known != "" && responding != known {
		*s = clusterMismatch{cluster: responding, probesLeft: mismatchClearThreshold}
	}
}

// probeEndpoint opens a new connection, as a new client would. Existing connections keep working after a DNS record or
// firewall rule is removed.
func (r *Reconciler) probeEndpoint(
	ctx context.Context,
	o *observation,
	before probeState,
	other *clusterMismatch,
) probeState {
	unreachable := o.k0s == nil
	if before.unreachable && !unreachable {
		before = probeState{}
	}
	if !o.shouldReadWorkload() || !o.ControlPlane.Initialized() ||
		o.now.Before(before.next) && unreachable == before.unreachable {
		return before
	}
	ctx, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	result := r.Workloads.Ready(ctx, o.access)
	if other.observe(result.ClusterUID, state.RecordedClusterUID(o.ControlPlane, o.Cluster)); other.probesLeft > 0 {
		return probeState{unreachable: unreachable, next: o.now.Add(probeRetryInterval)}
	}
	if result.OK() || result.Reached() && !unreachable {
		return probeState{unreachable: unreachable, next: o.now.Add(probeInterval)}
	}
	failed := probeState{unreachable: unreachable, next: o.now.Add(probeRetryInterval), failures: before.failures + 1}
	if failed.failures >= probeFailureThreshold {
		failed.cause = result.Message
	} else {
		o.requeueAfter(probeRetryInterval)
	}
	return failed
}
