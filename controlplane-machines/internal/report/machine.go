// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Reasons that are used only in Machine conditions.
const (
	// NotStartedReason means that the machine has no bootstrap data or is not provisioned yet.
	NotStartedReason = "NotStarted"
	// NotVotingReason means that the controller is not a voting etcd member yet.
	NotVotingReason = "NotVoting"
	// RemediationDeletingReason means that the Machine is being deleted.
	RemediationDeletingReason = "MachineDeleting"
	// RemediationDeferredReason means that the Machine cannot be remediated yet.
	RemediationDeferredReason = "RemediationDeferred"
	// RemediationNotNeededReason means that the health check no longer fails.
	RemediationNotNeededReason = "NotNeeded"
	// LeavingReason means that the removal of the etcd member was requested.
	LeavingReason = "Leaving"
	// LeftReason means that the member has left etcd.
	LeftReason = "Left"
)

// MachineConditions returns the health, UpToDate and OwnerRemediated conditions of a Machine. EtcdMemberHealthy is
// omitted with external storage.
func MachineConditions(s *state.State, m *state.Machine) []metav1.Condition {
	reported := append(healthConditions(s, m), condition(s, m, clusterv1.MachineUpToDateCondition, upToDateCondition(m)))
	if conditions.Get(m.Object, clusterv1.MachineOwnerRemediatedCondition) != nil {
		reported = append(
			reported,
			condition(s, m, clusterv1.MachineOwnerRemediatedCondition, ownerRemediatedCondition(s, m)),
		)
	}
	return reported
}

// ownerRemediatedCondition responds to a MachineHealthCheck. Setting it to True lets the health check request
// remediation again.
func ownerRemediatedCondition(s *state.State, m *state.Machine) conditions.Result {
	check := conditions.Get(m.Object, clusterv1.MachineHealthCheckSucceededCondition)
	switch {
	case m.IsDeleting():
		return conditions.False(RemediationDeletingReason, decide.DeletionStep(s, m).Message)
	case m.HealthCheckFailure != "":
		return conditions.False(RemediationDeferredReason, decide.RemediationMessage(s, m))
	case check != nil && check.Status == metav1.ConditionFalse:
		return conditions.False(
			RemediationDeferredReason,
			"The Node startup timeout is ignored because the controller runs no kubelet",
		)
	default:
		return conditions.True(RemediationNotNeededReason, "")
	}
}

// healthConditions returns the health conditions of a Machine. The conditions for k0s and the API server are equal,
// because both derive from the same lease.
func healthConditions(s *state.State, m *state.Machine) []metav1.Condition {
	reported := []metav1.Condition{
		condition(s, m, contract.APIServerHealthyCondition, controllerCondition(s, m)),
		condition(s, m, contract.K0sControllerHealthyCondition, controllerCondition(s, m)),
	}
	if s.Etcd.Managed {
		reported = append(reported, condition(s, m, contract.EtcdMemberHealthyCondition, etcdMemberCondition(s, m)))
	}
	return reported
}

func condition(s *state.State, m *state.Machine, conditionType string, result conditions.Result) metav1.Condition {
	c := result.Condition(conditionType)
	c.ObservedGeneration, c.LastTransitionTime = m.Object.Generation, metav1.NewTime(s.Now)
	return c
}

func controllerCondition(s *state.State, m *state.Machine) conditions.Result {
	unknown := conditions.Unknown(controlplanev1.HealthUnknownReason, m.HealthMessage)
	switch {
	case m.ReportedHealth == state.Healthy:
		return conditions.True(controlplanev1.HealthyReason, "")
	case m.ReportedHealth == state.Unhealthy:
		// The original message is lost when the manager restarts.
		return conditions.False(
			controlplanev1.NotHealthyReason,
			cmp.Or(m.HealthMessage, "The controller was unhealthy when last observed"),
		)
	case !m.Bootstrap.Written:
		unknown.Reason, unknown.Message = NotStartedReason, "Waiting for bootstrap data"
	case m.Bootstrap.ConsumedAt.IsZero():
		unknown.Reason, unknown.Message = NotStartedReason, "Waiting for infrastructure"
	case !s.Reachable:
		unknown.Reason = controlplanev1.ConnectionDownReason
	case m.Membership == state.Unregistered:
		unknown.Reason = NotVotingReason
	}
	return unknown
}

func etcdMemberCondition(s *state.State, m *state.Machine) conditions.Result {
	switch {
	case m.Membership == state.Left:
		return conditions.False(LeftReason, "The member has left etcd")
	case m.Membership == state.Unregistered && m.WasMember:
		return conditions.False(
			controlplanev1.NotHealthyReason,
			"The EtcdMember is missing; restart k0s on the machine to recreate it",
		)
	case m.Leave.Requested:
		return conditions.False(LeavingReason, "The member is leaving etcd")
	default:
		return controllerCondition(s, m)
	}
}

func upToDateCondition(m *state.Machine) conditions.Result {
	switch {
	case m.OutdatedError != nil:
		return conditions.Unknown(
			controlplanev1.UpToDateUnknownReason,
			"Cannot compare the Machine with the spec: "+m.OutdatedError.Error(),
		)
	case m.Update.Record.InProgress():
		return conditions.False(clusterv1.MachineUpToDateUpdatingReason, bulletList(differences(m)))
	case m.IsOutdated():
		return conditions.False(clusterv1.MachineNotUpToDateReason, bulletList(differences(m)))
	default:
		return conditions.True(clusterv1.MachineUpToDateReason, "")
	}
}

// differences returns the reasons why a Machine is outdated, and why it is not updated in place.
func differences(m *state.Machine) []string {
	if m.ReplacementReason == "" {
		return m.Outdated
	}
	return append(slices.Clone(m.Outdated), "requires replacement because "+m.ReplacementReason)
}

// isHealthy reports whether all health conditions of a Machine are True.
func isHealthy(s *state.State, m *state.Machine) bool {
	return controllerCondition(s, m).Status == metav1.ConditionTrue &&
		(!s.Etcd.Managed || etcdMemberCondition(s, m).Status == metav1.ConditionTrue)
}
