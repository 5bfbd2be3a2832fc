// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"maps"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Names of ports, in the Service and in the pod.
const (
	PortAPI          = "api"
	PortKonnectivity = "konnectivity"
)

// Default ports of a LoadBalancer Service. Some load balancers, such as ServiceLB in k3s, bind the ports of a Service on every
// node, where the standard ports belong to the management cluster's own control plane.
const (
	loadBalancerAPIPort          = 30443
	loadBalancerKonnectivityPort = 30132
)

// Service returns the Service for the API server and konnectivity. A deleted Service is recreated with the published
// address and node ports, which machines depend on. live is the existing Service, or nil.
func Service(
	names Names, spec controlplanev1.ControlPlaneSettings, published Endpoint, live *corev1.Service,
) *corev1.Service {
	settings := spec.Service
	if settings.Type == controlplanev1.ServiceTypeLoadBalancer {
		settings.APIPort = cmp.Or(settings.APIPort, loadBalancerAPIPort)
		settings.KonnectivityPort = cmp.Or(settings.KonnectivityPort, loadBalancerKonnectivityPort)
	}
	service := &corev1.Service{
		ObjectMeta: names.Meta(RoleAPI, names.Service()),
		Spec: corev1.ServiceSpec{
			Type:     corev1.ServiceType(cmp.Or(settings.Type, controlplanev1.ServiceTypeClusterIP)),
			Selector: names.Selector(RoleControlPlane),
			Ports: []corev1.ServicePort{
				servicePort(PortAPI, cmp.Or(settings.APIPort, k0sconfig.DefaultAPIPort)),
				servicePort(PortKonnectivity, cmp.Or(settings.KonnectivityPort, k0sconfig.DefaultKonnectivityPort)),
			},
		},
	}
	service.Annotations = maps.Clone(settings.Annotations)
	if settings.LoadBalancerClass != "" {
		service.Spec.LoadBalancerClass = new(settings.LoadBalancerClass)
	}
	switch service.Spec.Type {
	case corev1.ServiceTypeNodePort:
		service.Spec.Ports[0].NodePort, service.Spec.Ports[1].NodePort = settings.APIPort, settings.KonnectivityPort
		if published.Source == SourceNode {
			service.Spec.Ports[0].NodePort = published.Port
			service.Spec.Ports[1].NodePort = published.KonnectivityPort
		} else if !published.BehindGateway() {
			keepNodePorts(service, spec.ExternalAddress, published, live)
		}
	case corev1.ServiceTypeLoadBalancer:
		service.Spec.LoadBalancerIP = requestedAddress(
			published,
			live,
			func(s *corev1.Service) string { return s.Spec.LoadBalancerIP },
		)
	default:
		service.Spec.ClusterIP = requestedAddress(published, live, func(s *corev1.Service) string { return s.Spec.ClusterIP })
	}
	patched, err := patches.New(spec.Patches).Service(service)
	if err != nil {
		return service // CheckPatches reports the error.
	}
	return patched
}

// firstNodePort is the start of the default node port range.
const firstNodePort = 30000

// keepNodePorts requests the published node ports for a recreated Service, because the user's address forwards to them.
// Ports in the spec take precedence. If address includes a port, the published API port is not the node port.
func keepNodePorts(service *corev1.Service, address string, published Endpoint, live *corev1.Service) {
	known := []int32{published.Port, published.KonnectivityPort}
	if _, port := SplitAddress(address); port != 0 {
		known[0] = 0
	}
	for i := range service.Spec.Ports {
		port := &service.Spec.Ports[i]
		reusable := live == nil || restored(live) || i < len(live.Spec.Ports) && live.Spec.Ports[i].NodePort == known[i]
		if port.NodePort == 0 && known[i] >= firstNodePort && reusable {
			port.NodePort = known[i]
		}
	}
}

// PeerService returns the headless Service through which k0s pods discover each other, including unready pods.
func PeerService(names Names) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: names.Meta(RolePeers, names.Peers()),
		Spec: corev1.ServiceSpec{
			ClusterIP:                corev1.ClusterIPNone,
			Selector:                 names.Selector(RoleControlPlane),
			PublishNotReadyAddresses: true,
		},
	}
}

// requestedAddress returns the published IP if the Service is being recreated or already requests that IP. It does not add
// a request to an existing Service, because some load balancers treat that change as a new allocation.
func requestedAddress(published Endpoint, live *corev1.Service, requested func(*corev1.Service) string) string {
	if _, err := netip.ParseAddr(published.Host); err != nil || published.Source != SourceService {
		return ""
	}
	if live == nil || requested(live) == published.Host {
		return published.Host
	}
	return ""
}

// restored reports whether a Service was created by a backup tool, which clears owners, addresses and node ports.
func restored(live *corev1.Service) bool { return live != nil && len(live.OwnerReferences) == 0 }

// CanReclaimAddress reports whether live is a restored Service that would request the published IP only if it were recreated.
func CanReclaimAddress(live *corev1.Service, published Endpoint) bool {
	return restored(live) && requestedAddress(published, nil, nil) != "" && live.Spec.LoadBalancerIP != published.Host
}

// ServiceAddresses returns the load balancer addresses or the cluster IP of service, which may be nil.
func ServiceAddresses(service *corev1.Service) []string {
	if service == nil || service.Spec.Type == corev1.ServiceTypeLoadBalancer {
		return LoadBalancerHosts(service)
	}
	return []string{service.Spec.ClusterIP}
}

func servicePort(name string, port int32) corev1.ServicePort {
	return corev1.ServicePort{Name: name, Port: port, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromString(name)}
}

// PortNamed returns a port of a Service, or the zero value.
func PortNamed(service *corev1.Service, name string) corev1.ServicePort {
	for _, port := range service.Spec.Ports {
		if port.Name == name {
			return port
		}
	}
	return corev1.ServicePort{}
}
