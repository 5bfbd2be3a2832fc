// SPDX-License-Identifier: Apache-2.0

package remotehost

import (
	"errors"
	"fmt"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/record"
)

// SetConditions reports a host that cannot be used. The pods may still be running, so their conditions are Unknown
// and the other status fields keep their values. deleting applies unless the deletion waits for the host.
func SetConditions(
	target *controlplanev1.K0smotronControlPlane, s *state.State, p *plan.Plan, deleting conditions.Result,
) {
	reason, message := hostProblem(s, p)
	for _, conditionType := range []string{
		controlplanev1.AvailableCondition, controlplanev1.EndpointReadyCondition,
		controlplanev1.ConfigurationAppliedCondition, controlplanev1.EtcdClusterHealthyCondition,
		controlplanev1.ControlPlaneComponentsHealthyCondition,
	} {
		conditions.Set(target, conditionType, conditions.Unknown(reason, message))
	}
	if s.Deleting() && !s.DeletionSkipsHost() {
		conditions.Set(target, controlplanev1.DeletingCondition, conditions.True(reason,
			"Waiting for the host cluster; see the Available condition. If the host is "+
				"permanently gone, set the annotation "+controlplanev1.AbandonHostAnnotation+", which leaves all objects on it"))
	} else {
		conditions.Set(target, controlplanev1.DeletingCondition, deleting)
	}
}

func hostProblem(s *state.State, p *plan.Plan) (reason, message string) {
	const see = ". See " + docs.RemoteHost
	adopt := fmt.Sprintf("set the annotation %s=%.40q", controlplanev1.AdoptHostAnnotation, s.HostAdoptionToken())
	switch h, status := s.Host, s.HostStatus(); {
	case p.Failed[plan.Required] != nil:
		return controlplanev1.WaitingReason, "Cannot use the host cluster: " + hostError(p.Failed[plan.Required]) + see
	case errors.Is(h.Err, record.ErrUnreadable):
		return record.UnreadableReason, "Secret " + s.Names().Host() + ": " + h.Err.Error()
	case len(h.Kubeconfig) == 0:
		return controlplanev1.InvalidConfigurationReason, "spec.remoteHostCluster.kubeconfigRef: " + hostError(h.Err)
	case status == state.HostUnreachable:
		return controlplanev1.HostUnreachableReason, "Cannot connect to the host cluster: " + hostError(h.Err) +
			". Pods on the host are left unchanged; check the network, the kubeconfig and its permissions" + see
	case status == state.HostChanged:
		return controlplanev1.HostMismatchReason, "The host cluster is not the one that this Cluster last used; check " +
			"the kubeconfig. Only if the control plane no longer runs anywhere else, " + adopt + see
	case s.HostAdoptionToken() != "":
		return controlplanev1.HostMismatchReason, "The objects on the host cluster belong to an earlier or another instance " +
			"of this Cluster. After a move or a restore, make sure that no other management cluster runs it, then " + adopt + see
	case h.Conflict != "":
		return controlplanev1.HostMismatchReason, h.Conflict + " already exists on the host cluster and is left unchanged; " +
			"check that the kubeconfig does not point to the management cluster, or use another Cluster name" + see
	case status == state.HostInUse:
		return controlplanev1.HostMismatchReason, "On the host cluster, ConfigMap " + s.Names().Host() +
			" belongs to another cluster or application and is left unchanged; use another Cluster name or namespace" + see
	default:
		return controlplanev1.WaitingReason, "Nothing has been created on the host cluster yet"
	}
}

func hostError(err error) string { return conditions.Stable(limits.Line(err.Error())) }
