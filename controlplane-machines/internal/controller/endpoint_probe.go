// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/docs"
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

// conflictGracePeriod is how long another server must be absent from the endpoint before a cluster is initialized.
const conflictGracePeriod = 2 * time.Minute

// checkEndpointConflict blocks the first Machine if readErr shows a server with another CA at the endpoint. That is
// usually this cluster, after the management cluster has lost its CAs. It returns the time of the last conflict.
func (o *observation) checkEndpointConflict(readErr error, last time.Time) time.Time {
	if readErr == nil || state.RecordedClusterUID(o.ControlPlane, o.Cluster) != "" ||
		len(o.machines) > 0 && !state.IsRestored(o.Cluster, o.machines...) ||
		metav1.HasAnnotation(o.ControlPlane.ObjectMeta, controlplanev1.IgnoreEndpointConflictAnnotation) {
		return time.Time{}
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](readErr); untrusted {
		last = o.now
	}
	if o.now.Sub(last) < conflictGracePeriod {
		o.EndpointConflict = report.Problem{
			Reason: controlplanev1.EndpointConflictReason,
			Message: "A server that the cluster's CA does not verify responds at " + o.serverURL() + ", so a new Machine " +
				"could start a second cluster there. If that server is this cluster, pause the Cluster and see " +
				docs.MachinesMissing + ". If it is not an API server, annotate the K0sControlPlane with " +
				controlplanev1.IgnoreEndpointConflictAnnotation,
		}
	}
	return last
}
