// SPDX-License-Identifier: Apache-2.0

package gateway

import (
	"cmp"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// RouteProblem explains why a host name does not reach the control plane.
func RouteProblem(s *state.State) conditions.Result {
	problem := s.Probe.Route
	finding, advice := "is not reachable at", "check the DNS record, spec.ingress.port and the gateway"
	switch problem.Reason {
	case controlplanev1.RouteMissingReason:
		finding, advice = "has no route for", missingRouteAdvice(s)
	case controlplanev1.RouteToOtherClusterReason:
		finding, advice = "routes to another cluster at", "check the DNS record and look for another route with this host name"
	case controlplanev1.TLSTerminatedReason:
		finding, advice = "terminates TLS for", "enable TLS passthrough in the gateway and in any load balancer in front of it"
	}
	return conditions.False(problem.Reason, fmt.Sprintf("The gateway %s %s: %s; %s. See %s",
		finding, problem.Address, problem.Detail, advice, docs.GatewayTroubleshooting))
}

func missingRouteAdvice(s *state.State) string {
	spec := s.ControlPlane.Spec.Ingress
	if !ptr.Deref(spec.Deploy, true) {
		return "route apiHost to the port api and konnectivityHost to the port konnectivity of Service " + s.Names().
			Service()
	}
	if !UsesTLSRoutes(spec) {
		return "check spec.ingress.className, and that the ingress controller can reach Service " + s.Names().Service()
	}
	var rejection string
	for _, route := range s.Ingress.Routes {
		if tlsRoute, ok := route.(*unstructured.Unstructured); ok {
			rejection = cmp.Or(rejection, routeRejection(tlsRoute))
		}
	}
	return "check spec.ingress.parentRefs and the listeners of the Gateway" + rejection
}

// routeRejection returns a message suffix with the first False condition of a TLSRoute, or "".
func routeRejection(route *unstructured.Unstructured) string {
	var parsed struct {
		Status struct {
			Parents []struct {
				Conditions []metav1.Condition `json:"conditions"`
			} `json:"parents"`
		} `json:"status"`
	}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(route.Object, &parsed) // The status is only a hint.
	for _, parent := range parsed.Status.Parents {
		for _, condition := range parent.Conditions {
			if condition.Status == metav1.ConditionFalse {
				return fmt.Sprintf(" (TLSRoute %s reports %s)", route.GetName(), limits.Line(condition.Reason))
			}
		}
	}
	return ""
}
