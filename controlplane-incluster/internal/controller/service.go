// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

func (s *state) desiredService() *corev1.Service {
	return desired.Service(s.names(), s.controlPlane.Spec.ControlPlaneSettings, s.identity.Endpoint, s.service)
}

// readServers reads the control plane Nodes of the management cluster if the Service is about to get a new load balancer port.
// That is too rare to justify caching Nodes.
func (r *Reconciler) readServers(ctx context.Context, s *state) error {
	if len(desired.AddedLoadBalancerPorts(s.desiredService(), s.service)) == 0 {
		return nil
	}
	nodes := &metav1.PartialObjectMetadataList{}
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if err := r.Live.List(ctx, nodes, client.HasLabels{"node-role.kubernetes.io/control-plane"}); err != nil {
		return fmt.Errorf("listing control plane nodes: %w", err)
	}
	s.servers = nodes.Items
	return nil
}

// decideService decides where machines reach the control plane. k0s is not started before that is known, because the
// address is in its certificate and its configuration.
func decideService(s *state, p *plan) {
	const part = controlplanev1.EndpointReadyCondition
	spec := s.controlPlane.Spec
	service := s.desiredService()
	if err := desired.CheckServiceLB(desired.AddedLoadBalancerPorts(service, s.service), s.servers); err != nil {
		p.block(part, controlplanev1.InvalidConfigurationReason, err.Error())
	} else {
		p.apply(part, service)
	}
	p.endpoint = desired.DecideEndpoint(desired.EndpointInput{
		Published:       s.identity.Endpoint,
		Spec:            spec.ControlPlaneEndpoint,
		ExternalAddress: spec.ExternalAddress,
		Service:         s.service,
		Nodes:           s.nodes,
	})
	if p.endpoint.WaitingFor != "" {
		p.block(part, controlplanev1.WaitingReason, "waiting for "+p.endpoint.WaitingFor)
	}
	if p.endpoint.Problem != "" {
		p.block(part, controlplanev1.EndpointUnreachableReason, p.endpoint.Problem)
	}
}

// endpointReady is True unless decideService has found the endpoint awaited or lost. What is left are the answers through it,
// as long as a pod could give any. Like every part it is also False while the control plane hibernates or moves.
func endpointReady(s *state, p *plan) verdict {
	if !s.identity.IsZero() && len(s.readyPods()) > 0 && s.answer.Message != "" && !s.answer.OK() && !s.answer.Awaited {
		return no(controlplanev1.EndpointUnreachableReason, "control plane pods are ready, but the API server does not answer at "+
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
