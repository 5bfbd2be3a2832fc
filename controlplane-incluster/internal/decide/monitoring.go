// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// metricsClientsInterval is the polling interval for the manager's file of client certificates.
const metricsClientsInterval = 5 * time.Minute

// planMonitoring passes the certificates of the metrics clients to the pods.
func planMonitoring(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	switch live := s.Monitoring.Secret; {
	case !s.ControlPlane.Spec.Monitoring.IsEnabled():
		if live != nil && live.Labels[contract.RoleLabel] == string(desired.RoleMetrics) {
			p.Delete(condition, live, "spec.monitoring is disabled")
		}
	case s.Monitoring.ClientsErr == nil:
		p.AddWithEvent(condition, plan.Because("pods use it to authenticate metrics clients"),
			plan.Apply{Object: desired.MetricsClientsSecret(s.Names(), s.Monitoring.Clients)})
		p.Requeue(metricsClientsInterval)
	default:
		p.Requeue(time.Minute)
	}
}

// reportMonitoring runs last, so that its blocker neither hides another blocker nor delays any other step.
func reportMonitoring(s *state.State, p *plan.Plan) {
	if err := s.Monitoring.ClientsErr; err != nil && s.Initialized() {
		p.Block(controlplanev1.ConfigurationAppliedCondition, controlplanev1.WaitingReason,
			"spec.monitoring: the manager cannot read the metrics client certificate ("+err.Error()+"); see "+
				docs.MetricsClientCertificate)
	}
}
