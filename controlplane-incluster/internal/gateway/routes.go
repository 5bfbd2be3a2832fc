// SPDX-License-Identifier: Apache-2.0

package gateway

import (
	"cmp"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// TLSRouteMissing is the message for a cluster that does not serve TLSRoutes.
const TLSRouteMissing = "spec.ingress.parentRefs requires the TLSRoute CRD in version " + gatewayGroup + "/v1, which is " +
	"not installed; install Gateway API v1.5 or later, or remove parentRefs to use an Ingress"

const gatewayGroup = "gateway.networking.k8s.io"

// RoutedPorts returns the names of the Service ports in the order of IngressSpec.Hosts.
func RoutedPorts() []string { return []string{desired.PortAPI, desired.PortKonnectivity} }

// NewTLSRoute returns an empty TLSRoute. The kind is not in the scheme, because its CRD is optional.
func NewTLSRoute() *unstructured.Unstructured {
	route := &unstructured.Unstructured{}
	route.SetGroupVersionKind(schema.GroupVersionKind{Group: gatewayGroup, Version: "v1", Kind: "TLSRoute"})
	return route
}

// UsesTLSRoutes reports whether the provider creates TLSRoutes.
func UsesTLSRoutes(spec controlplanev1.IngressSpec) bool {
	return len(spec.ParentRefs) > 0 && ptr.Deref(spec.Deploy, true)
}

// Routes returns the Ingress or the TLSRoutes for the API server Service, or nil if the provider creates neither.
func Routes(names desired.Names, spec controlplanev1.IngressSpec, service *corev1.Service) []client.Object {
	if !spec.IsSet() || !ptr.Deref(spec.Deploy, true) {
		return nil
	}
	if !UsesTLSRoutes(spec) {
		return []client.Object{ingress(names, spec, service)}
	}
	return []client.Object{
		tlsRoute(names, spec, spec.APIHost, desired.PortNamed(service, desired.PortAPI)),
		tlsRoute(names, spec, spec.KonnectivityHost, desired.PortNamed(service, desired.PortKonnectivity)),
	}
}

// routeLabels excludes a route from Velero backups. In another namespace, it would take traffic from the original.
func routeLabels(names desired.Names) map[string]string {
	return labels.Merge(names.Selector(desired.RoleRoute), labels.Set{"velero.io/exclude-from-backup": "true"})
}

func ingress(names desired.Names, spec controlplanev1.IngressSpec, service *corev1.Service) *networkingv1.Ingress {
	object := &networkingv1.Ingress{ObjectMeta: names.Meta(desired.RoleRoute, names.Route(desired.PortAPI))}
	object.Labels, object.Annotations = routeLabels(names), map[string]string{}
	for _, controller := range []string{"nginx.ingress.kubernetes.io", "haproxy.org", "haproxy-ingress.github.io"} {
		object.Annotations[controller+"/ssl-passthrough"] = "true"
	}
	maps.Copy(object.Annotations, spec.Annotations)
	if spec.ClassName != "" {
		object.Spec.IngressClassName = &spec.ClassName
	}
	path, pathType := "/", networkingv1.PathTypePrefix
	if strings.EqualFold(spec.Annotations["route.openshift.io/termination"], "passthrough") {
		path, pathType = "", networkingv1.PathTypeImplementationSpecific // A passthrough Route must not have a path.
	}
	for i, port := range RoutedPorts() {
		rule := networkingv1.IngressRule{Host: spec.Hosts()[i]}
		rule.HTTP = &networkingv1.HTTPIngressRuleValue{Paths: []networkingv1.HTTPIngressPath{{
			Path: path, PathType: new(pathType),
			Backend: networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{
				Name: service.Name, Port: networkingv1.ServiceBackendPort{Number: desired.PortNamed(service, port).Port},
			}},
		}}}
		object.Spec.Rules = append(object.Spec.Rules, rule)
	}
	return object
}

func tlsRoute(
	names desired.Names, spec controlplanev1.IngressSpec, host string, port corev1.ServicePort,
) client.Object {
	parents := make([]any, 0, len(spec.ParentRefs))
	for _, ref := range spec.ParentRefs {
		parent := map[string]any{
			"group": gatewayGroup, "kind": cmp.Or(ref.Kind, "Gateway"), "namespace": ref.Namespace, "name": ref.Name,
			"sectionName": ref.SectionName, "port": int64(ref.Port),
		}
		maps.DeleteFunc(parent, func(_ string, value any) bool { return value == "" || value == int64(0) })
		parents = append(parents, parent)
	}
	route := NewTLSRoute()
	route.SetNamespace(names.Namespace)
	route.SetName(names.Route(port.Name))
	route.SetLabels(routeLabels(names))
	route.SetAnnotations(spec.Annotations)
	backend := map[string]any{"name": names.Service(), "port": int64(port.Port)}
	route.Object["spec"] = map[string]any{
		"parentRefs": parents, "hostnames": []any{host}, "rules": []any{map[string]any{"backendRefs": []any{backend}}},
	}
	return route
}

// RouteHosts returns the host names of an Ingress or a TLSRoute.
func RouteHosts(route client.Object) (hosts []string) {
	switch typed := route.(type) {
	case *networkingv1.Ingress:
		for _, rule := range typed.Spec.Rules {
			hosts = append(hosts, rule.Host)
		}
	case *unstructured.Unstructured:
		hosts, _, _ = unstructured.NestedStringSlice(typed.Object, "spec", "hostnames")
	}
	return hosts
}
