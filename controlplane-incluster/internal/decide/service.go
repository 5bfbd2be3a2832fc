// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// planService applies the API server Service and determines the endpoint. k0s cannot start before the endpoint is
// known, because it is part of the serving certificate and the configuration.
func planService(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.EndpointReadyCondition
	service := s.DesiredService()
	if !s.Provider.AllowUnsafePatches {
		service.Spec.ExternalIPs = nil // Reported by planK0s.
	}
	// Without its patches, an internal load balancer could become public.
	patchesFail := s.Settings.Err != nil && !errors.Is(s.Settings.Err, patches.ErrRestricted)
	added := endpoint.AddedLoadBalancerPorts(service, s.Service)
	if err := endpoint.CheckServiceLB(added, s.ControlPlaneNodes); err != nil {
		p.Block(condition, controlplanev1.InvalidConfigurationReason, err.Error())
	} else if !patchesFail || s.Service == nil {
		applyService(s, p, service)
	}
	p.Endpoint = s.Endpoint()
	if p.Endpoint.WaitingFor != "" {
		p.Block(condition, controlplanev1.WaitingReason, "Waiting for "+p.Endpoint.WaitingFor)
	}
	if p.Endpoint.Problem != "" {
		p.Block(condition, controlplanev1.EndpointUnreachableReason, p.Endpoint.Problem)
	}
}

// applyService replaces a restored Service that was assigned another IP address than the one that machines use. A cluster
// IP is immutable, and some load balancers only consider the requested address of a new Service.
func applyService(s *state.State, p *plan.Plan, service *corev1.Service) {
	const condition = controlplanev1.EndpointReadyCondition
	published := s.Identity.Endpoint
	switch addresses := desired.ServiceAddresses(s.Service); {
	case !desired.CanReclaimAddress(s.Service, published), slices.Contains(addresses, published.Host):
		p.Apply(condition, service)
	case len(addresses) > 0: // A pending load balancer is not adopted until its address is known.
		p.Delete(condition, s.Service, "it was restored with another address and is recreated with "+published.Host)
	}
}
