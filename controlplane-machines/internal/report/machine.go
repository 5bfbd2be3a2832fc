// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// Reasons of the conditions of Machines, beside those that control planes have, too.
const (
	// NotStartedReason: the machine has no bootstrap data yet, or does not run yet.
	NotStartedReason = "NotStarted"
	// NotVotingReason: the controller was not seen as a voting member of etcd.
	NotVotingReason = "NotVoting"
	// RemediationDeletingReason: the Machine is being replaced. KubeadmControlPlane has the same, and the next one.
	RemediationDeletingReason = "MachineDeleting"
	// RemediationDeferredReason: it is not replaced yet.
	RemediationDeferredReason = "RemediationDeferred"
	// RemediationNotNeededReason: its health check does not fail any more.
	RemediationNotNeededReason = "NotNeeded"
	// LeavingReason: the member was asked to leave etcd.
	LeavingReason = "Leaving"
	// LeftReason: the member has left etcd.
	LeftReason = "Left"
)

// MachineConditions are the conditions of a Machine: whether its controller works, and whether it is up to date. There is
// none about etcd where k0s runs none.
func MachineConditions(s *state.State, m *state.Machine) []metav1.Condition {
	told := append(healthConditions(s, m), condition(s, m, clusterv1.MachineUpToDateCondition, upToDateVerdict(m)))
	if conditions.Get(m.Object, clusterv1.MachineOwnerRemediatedCondition) != nil {
		told = append(told, condition(s, m, clusterv1.MachineOwnerRemediatedCondition, remediationVerdict(s, m)))
	}
	return told
}

// remediationVerdict answers a MachineHealthCheck. Once True, it may ask again.
func remediationVerdict(s *state.State, m *state.Machine) verdict {
	check := conditions.Get(m.Object, clusterv1.MachineHealthCheckSucceededCondition)
	switch {
	case m.IsDeleting():
		return verdict{metav1.ConditionFalse, RemediationDeletingReason, decide.Leave(s, m).Message}
	case m.Condemned != "":
		return verdict{metav1.ConditionFalse, RemediationDeferredReason, decide.Remediation(s, m)}
	case check != nil && check.Status == metav1.ConditionFalse:
		return verdict{
			metav1.ConditionFalse, RemediationDeferredReason,
			"the controller runs no kubelet, so no Node appears, which is no reason to replace it",
		}
	default:
		return verdict{status: metav1.ConditionTrue, reason: RemediationNotNeededReason}
	}
}

// healthConditions are those that tell whether the controller works. One lease proves k0s and its API server, and that is
// all that is known.
func healthConditions(s *state.State, m *state.Machine) []metav1.Condition {
	told := []metav1.Condition{
		condition(s, m, contract.APIServerHealthyCondition, controllerVerdict(s, m)),
		condition(s, m, contract.K0sControllerHealthyCondition, controllerVerdict(s, m)),
	}
	if s.Etcd.Managed {
		told = append(told, condition(s, m, contract.EtcdMemberHealthyCondition, memberVerdict(s, m)))
	}
	return told
}

func condition(s *state.State, m *state.Machine, conditionType string, v verdict) metav1.Condition {
	return metav1.Condition{
		Type: conditionType, Status: v.status, Reason: v.reason, Message: limits.Message(v.message),
		ObservedGeneration: m.Object.Generation, LastTransitionTime: metav1.NewTime(s.Now),
	}
}

func controllerVerdict(s *state.State, m *state.Machine) verdict {
	unknown := verdict{metav1.ConditionUnknown, controlplanev1.HealthUnknownReason, m.HealthMessage}
	switch {
	case m.Shown == state.Healthy:
		return verdict{status: metav1.ConditionTrue, reason: controlplanev1.HealthyReason}
	case m.Shown == state.Unhealthy:
		// What people were told before the manager was restarted has no message any more.
		return verdict{
			metav1.ConditionFalse,
			controlplanev1.NotHealthyReason,
			cmp.Or(m.HealthMessage, "did not work when last seen"),
		}
	case !m.Data.Written:
		unknown.reason, unknown.message = NotStartedReason, "the machine waits for its bootstrap data"
	case m.Data.Consumed.IsZero():
		unknown.reason, unknown.message = NotStartedReason, "the machine waits for its infrastructure"
	case !s.Current:
		unknown.reason = controlplanev1.ConnectionDownReason
	case m.Membership == state.NotSeen:
		unknown.reason = NotVotingReason
	}
	return unknown
}

// memberVerdict is about the member of etcd.
func memberVerdict(s *state.State, m *state.Machine) verdict {
	switch {
	case m.Membership == state.Left:
		return verdict{metav1.ConditionFalse, LeftReason, "the member has left etcd"}
	case m.Membership == state.NotSeen && m.WasMember:
		return verdict{
			metav1.ConditionFalse, controlplanev1.NotHealthyReason,
			"the EtcdMember of the controller is missing: a restart of k0s on the machine writes it anew",
		}
	case m.Leave.Asked:
		return verdict{metav1.ConditionFalse, LeavingReason, "the member was asked to leave etcd"}
	default:
		return controllerVerdict(s, m)
	}
}

func upToDateVerdict(m *state.Machine) verdict {
	switch {
	case m.OutdatedError != nil:
		return verdict{
			metav1.ConditionUnknown, controlplanev1.UpToDateUnknownReason,
			"what is asked for cannot be read: " + m.OutdatedError.Error(),
		}
	case m.IsOutdated():
		return verdict{metav1.ConditionFalse, clusterv1.MachineNotUpToDateReason, "* " + strings.Join(m.Outdated, "\n* ")}
	default:
		return verdict{status: metav1.ConditionTrue, reason: clusterv1.MachineUpToDateReason}
	}
}

// works tells whether the controller of a Machine does.
func works(s *state.State, m *state.Machine) bool {
	return controllerVerdict(s, m).status == metav1.ConditionTrue &&
		(!s.Etcd.Managed || memberVerdict(s, m).status == metav1.ConditionTrue)
}
