// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// available computes the Available condition. It is False if:
//
//   - the control plane is being deleted, or is waiting for a snapshot,
//   - one of the requiredConditions is False, or
//   - too few controllers are healthy (checkQuorum).
//
// It is Unknown if any of these cannot be determined, or if the workload cluster is unreachable. See also
// availableWithoutState. The message omits findings that only follow from another.
func (in Input) available() conditions.Result {
	if in.State.Deletion.Requested {
		return conditions.False(controlplanev1.NotAvailableReason, "The control plane is being deleted")
	}
	if in.Action.Reason == decide.ReasonRestoring && len(in.machines()) == 0 {
		return conditions.False(controlplanev1.NotAvailableReason, in.Action.Message)
	}
	var found findings
	for _, conditionType := range in.requiredConditions() {
		if conditionType != controlplanev1.InitializedCondition || len(found.failures) == 0 || in.Action.AwaitsRestore() {
			found.addCondition(in.ControlPlane, conditionType)
		}
	}
	if in.ControlPlane.Initialized() || len(found.failures) == 0 {
		in.checkControllers(&found)
	} else {
		found.unknown = nil // These conditions, like the quorum, need a running controller.
	}
	return found.summarize(controlplanev1.AvailableReason, controlplanev1.NotAvailableReason,
		controlplanev1.HealthUnknownReason)
}

// requiredConditions returns the conditions that Available depends on. The inputs for new Machines count only before
// initialization, because a rejected change does not affect a running control plane.
func (in Input) requiredConditions() []string {
	if in.ControlPlane.Initialized() {
		required := []string{controlplanev1.CertificatesAvailableCondition, controlplanev1.InitializedCondition}
		if in.Endpoint.Reason == controlplanev1.ClusterMismatchReason || in.ProbeFailure != "" {
			required = append(required, controlplanev1.EndpointReadyCondition)
		}
		if in.reportsComponentFailure() {
			required = append(required, controlplanev1.ControlPlaneComponentsHealthyCondition)
		}
		return required
	}
	return []string{
		controlplanev1.BootstrapProviderReadyCondition, controlplanev1.EndpointReadyCondition,
		controlplanev1.ConfigurationAppliedCondition, controlplanev1.CertificatesAvailableCondition,
		controlplanev1.InitializedCondition,
	}
}

// checkControllers reports a failed probe without waiting for the grace period of the controller health. That failure
// also explains why the health is unknown.
func (in Input) checkControllers(found *findings) {
	var controllers findings
	in.checkQuorum(&controllers)
	if in.ProbeFailure != "" && !in.State.Reachable {
		controllers.unknown = []string{in.unreachableMessage("check the load balancer and whether etcd has quorum")}
	}
	found.failures = append(found.failures, controllers.failures...)
	found.unknown = append(found.unknown, controllers.unknown...)
}

// checkQuorum requires a healthy majority of the etcd voters, or one healthy controller with external storage. If too
// many controllers have unknown health, a response from the API server is sufficient. A controller is healthy
// while it renews its lease (see state/health.go).
func (in Input) checkQuorum(found *findings) {
	machines := in.machines()
	healthy, unhealthy, votes := 0, 0, 0
	for _, m := range machines {
		switch {
		case in.isHealthy(m):
			healthy++
		case m.ReportedHealth == state.Unhealthy:
			unhealthy++
		}
		if in.isHealthy(m) || m.WasMember || m.Membership == state.Voting {
			votes++
		}
	}
	needed := 1
	if in.State.Etcd.Managed {
		needed = quorum.Votes{Voting: votes}.Needed()
	}
	line := fmt.Sprintf("%d of %d controllers are known to be healthy, %d required", healthy, len(machines), needed)
	switch {
	case healthy >= needed:
	case len(machines)-unhealthy < needed || len(machines) == 0:
		found.failures = append(found.failures, line)
	case !in.State.Reachable:
		found.unknown = append(found.unknown, line)
	}
}

// availableWithoutState computes Available for a reconcile that ended before it built a state. It is False if the
// control plane may not manage its cluster, and Unknown if a read failed.
func (in Input) availableWithoutState() conditions.Result {
	switch {
	case !in.Ownership.IsZero():
		return conditions.False(in.Ownership.Reason, in.Ownership.Message)
	case in.Failure != "":
		return conditions.Unknown(controlplanev1.InternalErrorReason, in.Failure)
	default:
		return conditions.Unchanged()
	}
}
