// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// available summarizes the conditions that a usable control plane requires. It lists causes before their dependents,
// and omits a condition that only follows from another.
func available(target *controlplanev1.K0smotronControlPlane, in input) conditions.Result {
	if !target.DeletionTimestamp.IsZero() {
		return conditions.False(controlplanev1.NotAvailableReason, "The control plane is being deleted")
	}
	required := []string{
		controlplanev1.ConfigurationAppliedCondition, controlplanev1.CertificatesAvailableCondition,
		controlplanev1.EndpointReadyCondition, controlplanev1.EtcdClusterHealthyCondition,
		controlplanev1.ControlPlaneComponentsHealthyCondition, controlplanev1.InitializedCondition,
	}
	if target.Initialized() {
		required = required[1:] // A rejected change leaves the previous revision serving.
	}
	failing := slices.DeleteFunc(slices.Clone(required), func(conditionType string) bool {
		condition := conditions.Get(target, conditionType)
		return condition == nil || condition.Status != metav1.ConditionFalse
	})
	causes := slices.DeleteFunc(slices.Clone(failing), func(conditionType string) bool {
		return in.plan.Failed[conditionType] == nil && isConsequence(in, conditionType, failing)
	})
	if len(causes) > 0 {
		required = causes
	}
	return conditions.Summary(target, controlplanev1.AvailableReason, required...)
}

// isConsequence reports whether another of the failing conditions explains why conditionType is False.
func isConsequence(in input, conditionType string, failing []string) bool {
	_, usesEtcdCA := in.PairSecrets[pki.EtcdCA]
	stopped := in.IsMoveSource() || in.ScaledToZero()
	lacksEtcdCA := usesEtcdCA && in.plan.Pairs[pki.EtcdCA].IsZero() &&
		slices.Contains(failing, controlplanev1.CertificatesAvailableCondition)
	etcdFails := slices.Contains(failing, controlplanev1.EtcdClusterHealthyCondition)
	switch _, blocked := in.plan.Blocked[conditionType]; conditionType {
	case controlplanev1.CertificatesAvailableCondition: // The keys are read from the restored data.
		return etcdFails && !lacksEtcdCA && backup.WaitingForRecord(in.State)
	case controlplanev1.EndpointReadyCondition: // Without etcd, the API server fails the probe.
		return etcdFails && (stopped || !blocked && !in.Probe.Conflict() && in.Probe.Route.Reason == "")
	case controlplanev1.EtcdClusterHealthyCondition:
		return lacksEtcdCA && !stopped
	case controlplanev1.ControlPlaneComponentsHealthyCondition:
		return etcdFails || in.plan.Deployment == nil && failing[0] != conditionType
	case controlplanev1.InitializedCondition:
		return len(failing) > 1
	}
	return false
}
