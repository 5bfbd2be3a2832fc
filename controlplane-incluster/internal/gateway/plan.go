// SPDX-License-Identifier: Apache-2.0

// Package gateway implements spec.ingress: routes through a shared gateway, the reservation of host names, validation
// and condition messages. It performs no I/O. The node proxy is part of the k0s revision; see desired/node_proxy.go.
package gateway

import (
	"reflect"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
)

const endpointReady = controlplanev1.EndpointReadyCondition

// ingressRead is a key in Plan.Failed that is not a condition, so the reconcile is retried and no step is skipped.
const ingressRead = "IngressRead"

// routePollInterval applies while a route does not work, because Leases, TLSRoutes and CRDs have no watch.
const routePollInterval = 20 * time.Second

// Plan reserves the host names and then routes them. While it is blocked, the existing routes are kept.
func Plan(s *state.State, p *plan.Plan) {
	if s.Ingress.Err != nil {
		p.Failed[ingressRead] = s.Ingress.Err
		if !s.Initialized() || !s.Probe.Routed() {
			p.Blocked[endpointReady] = conditions.FromError(s.Ingress.Err)
		}
		return
	}
	reason, message := blocker(s)
	if reason != "" || s.Probe.Route.Reason != "" {
		p.Requeue(routePollInterval)
	}
	if reason != "" {
		p.Block(endpointReady, reason, message)
		return
	}
	for _, reservation := range s.Ingress.Reservations {
		reserveHost(s, p, reservation)
	}
	spec := s.ControlPlane.Spec.Ingress
	routes := Routes(s.Names(), spec, s.DesiredService())
	p.Apply(endpointReady, routes...)
	for _, live := range s.Ingress.Routes {
		if !slices.ContainsFunc(
			routes,
			func(route client.Object) bool { return reflect.TypeOf(route) == reflect.TypeOf(live) },
		) {
			p.Delete(endpointReady, live, "spec.ingress no longer requires it")
		}
	}
	for i := range s.Ingress.Leases {
		lease := &s.Ingress.Leases[i]
		if !slices.ContainsFunc(spec.Hosts(), func(host string) bool { return leaseName(host) == lease.Name }) {
			p.Delete(endpointReady, lease, "spec.ingress no longer contains its host name")
		}
	}
}

// blocker returns the reason and message if the routes must not be changed.
func blocker(s *state.State) (reason, message string) {
	spec := s.ControlPlane.Spec.Ingress
	if err := desired.CheckIngressChange(spec, s.Identity.Endpoint); err != nil {
		return controlplanev1.InvalidConfigurationReason, err.Error() + "; revert the change"
	}
	if err := checkAnnotations(spec, s.Provider.AllowUnsafePatches); err != nil {
		return controlplanev1.InvalidConfigurationReason, "spec.ingress.annotations: " + err.Error()
	}
	for _, reservation := range s.Ingress.Reservations {
		if holder := reservation.Holder; holder.Name != "" && holder != s.ClusterKey() {
			return controlplanev1.HostNameConflictReason,
				"spec.ingress: " + reservation.Conflict(s.ControlPlane.Namespace, s.Initialized()) + ", see " + docs.HostNames
		}
	}
	switch {
	case s.Ingress.RoutedElsewhere != "":
		return controlplanev1.HostNameConflictReason, "spec.ingress: host name " + s.Ingress.RoutedElsewhere +
			" is already used by an Ingress or TLSRoute in another namespace; remove that route or, for a new cluster, " +
			"choose another name, see " + docs.HostNames
	case s.Ingress.TLSRouteMissing && UsesTLSRoutes(spec):
		return controlplanev1.InvalidConfigurationReason, TLSRouteMissing
	}
	return "", ""
}
