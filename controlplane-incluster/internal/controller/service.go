// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"fmt"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/objects"
)

// decideService decides where machines reach the control plane. k0s is not started before that is known, because the
// address is in its certificate and its configuration.
func decideService(s *state, p *plan) {
	const part = controlplanev1.EndpointReadyCondition
	spec := s.controlPlane.Spec
	p.apply(part, objects.Service(s.names(), spec.ControlPlaneSettings, s.identity.Endpoint, s.service))
	p.endpoint = objects.DecideEndpoint(objects.EndpointFacts{
		Published:       s.identity.Endpoint,
		Fixed:           spec.ControlPlaneEndpoint,
		ExternalAddress: spec.ExternalAddress,
		Service:         s.service,
		Nodes:           s.nodes,
	})
	if p.endpoint.Awaited != "" {
		p.block(part, controlplanev1.WaitingReason, "waiting for "+p.endpoint.Awaited)
	}
	if p.endpoint.Problem != "" {
		p.block(part, controlplanev1.EndpointLostReason, p.endpoint.Problem)
	}
}

// endpointReady is True unless decideService has found the endpoint awaited or lost. What is left are the answers through it,
// as long as a pod could give any. Like every part it is also False while the control plane hibernates or moves.
func endpointReady(s *state, p *plan) verdict {
	if !s.identity.IsZero() && len(s.readyPods()) > 0 && s.answer.Message != "" && !s.answer.OK() && !s.answer.Awaited {
		return no(controlplanev1.EndpointLostReason, "control plane pods are ready, but the API server does not answer at "+
			p.endpoint.Endpoint.URL()+": "+s.answer.Message+"; "+
			cmp.Or(p.endpoint.Hint, "look at what stands between: load balancer, DNS, firewall"))
	}
	return yes(controlplanev1.EndpointKnownReason, cmp.Or(otherEndpoint(s, p), p.endpoint.Note))
}

// otherEndpoint tells when the Cluster names another endpoint, which misleads those who read it there.
func otherEndpoint(s *state, p *plan) string {
	named, used := s.cluster.Spec.ControlPlaneEndpoint, p.endpoint.Endpoint
	if !named.IsValid() || used.Host == "" || named.Host == used.Host && named.Port == used.Port {
		return ""
	}
	return fmt.Sprintf("machines and the kubeconfig use host %s and port %d, but the Cluster names %s: correct its "+
		"spec.controlPlaneEndpoint, and let the infrastructure provider make no endpoint", used.Host, used.Port, named)
}
