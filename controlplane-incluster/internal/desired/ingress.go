// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// RoleRoute is the Ingress or the TLSRoutes.
const RoleRoute Role = "route"

// TLSRouteMissing is the message for a cluster that does not serve TLSRoutes.
const TLSRouteMissing = "spec.ingress.parentRefs requires the TLSRoute CRD in version " + gatewayGroup + "/v1, which is " +
	"not installed; install Gateway API v1.5 or later, or remove parentRefs to use an Ingress"

const (
	defaultIngressPort = 443
	gatewayGroup       = "gateway.networking.k8s.io"
)

// Route is the name of the TLSRoute for a port of the Service. The Ingress has the name for [PortAPI].
func (n Names) Route(port string) string { return n.name(Role(port), contract.NameLimit) }

// RoutedPorts returns the names of the Service ports in the order of IngressSpec.Hosts.
func RoutedPorts() []string { return []string{PortAPI, PortKonnectivity} }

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
func Routes(names Names, spec controlplanev1.IngressSpec, service *corev1.Service) []client.Object {
	if !spec.IsSet() || !ptr.Deref(spec.Deploy, true) {
		return nil
	}
	if !UsesTLSRoutes(spec) {
		return []client.Object{ingress(names, spec, service)}
	}
	return []client.Object{
		tlsRoute(names, spec, spec.APIHost, portNamed(service, PortAPI)),
		tlsRoute(names, spec, spec.KonnectivityHost, portNamed(service, PortKonnectivity)),
	}
}

func portNamed(service *corev1.Service, name string) corev1.ServicePort {
	for _, port := range service.Spec.Ports {
		if port.Name == name {
			return port
		}
	}
	return corev1.ServicePort{}
}

// routeLabels excludes a route from Velero backups. In another namespace, it would take traffic from the original.
func routeLabels(names Names) map[string]string {
	return labels.Merge(names.Selector(RoleRoute), labels.Set{"velero.io/exclude-from-backup": "true"})
}

func ingress(names Names, spec controlplanev1.IngressSpec, service *corev1.Service) *networkingv1.Ingress {
	object := &networkingv1.Ingress{ObjectMeta: names.Meta(RoleRoute, names.Route(PortAPI))}
	object.Labels, object.Annotations = routeLabels(names), map[string]string{}
	for _, controller := range []string{"nginx.ingress.kubernetes.io", "haproxy.org", "haproxy-ingress.github.io"} {
		object.Annotations[controller+"/ssl-passthrough"] = "true"
	}
	maps.Copy(object.Annotations, spec.Annotations)
	if spec.ClassName != "" {
		object.Spec.IngressClassName = &spec.ClassName
	}
	for i, port := range RoutedPorts() {
		rule := networkingv1.IngressRule{Host: spec.Hosts()[i]}
		rule.HTTP = &networkingv1.HTTPIngressRuleValue{Paths: []networkingv1.HTTPIngressPath{{
			Path: "/", PathType: new(networkingv1.PathTypePrefix),
			Backend: networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{
				Name: service.Name, Port: networkingv1.ServiceBackendPort{Number: portNamed(service, port).Port},
			}},
		}}}
		object.Spec.Rules = append(object.Spec.Rules, rule)
	}
	return object
}

func tlsRoute(names Names, spec controlplanev1.IngressSpec, host string, port corev1.ServicePort) client.Object {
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

// plainValue matches the annotation values that cannot inject directives into the configuration of a gateway.
var plainValue = regexp.MustCompile(`^[\w .,:/-]*$`)

// CheckRouteAnnotations returns [patches.ErrRestricted] unless each annotation is known to affect only its own route. Others can
// configure a shared gateway, reference other namespaces or publish DNS records. The prefix of a key is ignored, because
// it is configurable in most ingress controllers.
func CheckRouteAnnotations(spec controlplanev1.IngressSpec) error {
	allowed := []string{
		"ssl-passthrough", "tls-passthrough", "termination", "backend-protocol", "ssl-redirect", "force-ssl-redirect",
		"ingress.class", "router.entrypoints", "allow-list", "deny-list", "allowlist-source-range", "denylist-source-range",
		"whitelist-source-range", "proxy-connect-timeout", "proxy-read-timeout", "proxy-send-timeout", "timeout",
		"timeout-server", "timeout-tunnel",
	}
	for _, key := range slices.Sorted(maps.Keys(spec.Annotations)) {
		if !slices.Contains(allowed, path.Base(key)) || !plainValue.MatchString(spec.Annotations[key]) {
			return fmt.Errorf(
				"the annotation %s or its value is not known to be safe on a shared gateway; %w",
				key,
				patches.ErrRestricted,
			)
		}
	}
	return nil
}

func ingressEndpoint(spec controlplanev1.IngressSpec) Endpoint {
	port := IngressPort(spec)
	return Endpoint{
		Host: spec.APIHost, Port: port, KonnectivityHost: spec.KonnectivityHost, KonnectivityPort: port, Source: SourceUser,
	}
}

// IngressPort returns spec.ingress.port or its default.
func IngressPort(spec controlplanev1.IngressSpec) int32 { return cmp.Or(spec.Port, defaultIngressPort) }

// CheckIngressChange returns an error if spec does not match the published endpoint, which is zero for a new cluster.
func CheckIngressChange(spec controlplanev1.IngressSpec, published Endpoint) error {
	switch {
	case published.BehindGateway() && published != ingressEndpoint(spec):
		return fmt.Errorf("spec.ingress must keep apiHost %s, konnectivityHost %s and port %d, because machines use them",
			published.Host, published.KonnectivityHost, published.Port)
	case !published.BehindGateway() && published.Host != "" && spec.IsSet():
		return fmt.Errorf("spec.ingress cannot be added, because machines connect directly to %s", published.URL())
	}
	return nil
}

// HostLease returns the Lease that reserves a host name for a Cluster. It is in the manager's namespace, where tenants can
// neither forge nor delete it, and it outlives the control plane object. It does not expire.
func HostLease(managerNamespace, host string, cluster types.NamespacedName) *coordinationv1.Lease {
	return &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cmp.Or(managerNamespace, metav1.NamespaceSystem),
			Name:      fmt.Sprintf("k0smotron-host-%.16x", sha256.Sum256([]byte(host))),
			Labels: map[string]string{
				contract.HostOwnerLabel: fmt.Sprintf("%.16x", sha256.Sum256([]byte(cluster.String()))),
			},
			Annotations: map[string]string{contract.HostNameAnnotation: host},
		},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new(cluster.String())},
	}
}
