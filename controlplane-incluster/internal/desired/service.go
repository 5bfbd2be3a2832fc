// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"maps"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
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

// Service is the Service in front of the API servers. Once an endpoint is published, a Service that is lost is made again
// with the address and the node ports that machines know. live is what exists; nil when nothing does.
func Service(
	names Names, spec controlplanev1.ControlPlaneSettings, published Endpoint, live *corev1.Service,
) *corev1.Service {
	settings := spec.Service
	if settings.Type == controlplanev1.ServiceTypeLoadBalancer {
		settings.APIPort = cmp.Or(settings.APIPort, loadBalancerAPIPort)
		settings.KonnectivityPort = cmp.Or(settings.KonnectivityPort, loadBalancerKonnectivityPort)
	}
	service := &corev1.Service{
		ObjectMeta: names.meta(RoleAPI, names.Service()),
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
		} else {
			keepNodePorts(service, spec.ExternalAddress, published, live)
		}
	case corev1.ServiceTypeLoadBalancer:
		service.Spec.LoadBalancerIP = kept(published, live, func(s *corev1.Service) string { return s.Spec.LoadBalancerIP })
	default:
		service.Spec.ClusterIP = kept(published, live, func(s *corev1.Service) string { return s.Spec.ClusterIP })
	}
	patched, err := (&patcher{patches: spec.Patches}).service(service)
	if err != nil {
		return service // CheckPatches tells.
	}
	return patched
}

// firstNodePort is the first port that Kubernetes gives to nodes by default.
const firstNodePort = 30000

// keepNodePorts asks for the node ports to which the user's address leads when a Service is made again. What the user names
// counts, and an address with a port says nothing about that of the Service.
func keepNodePorts(service *corev1.Service, address string, published Endpoint, live *corev1.Service) {
	known := []int32{published.Port, published.KonnectivityPort}
	if _, port := splitAddress(address); port != 0 {
		known[0] = 0
	}
	for i := range service.Spec.Ports {
		port := &service.Spec.Ports[i]
		lost := live == nil || i < len(live.Spec.Ports) && live.Spec.Ports[i].NodePort == known[i]
		if port.NodePort == 0 && known[i] >= firstNodePort && lost {
			port.NodePort = known[i]
		}
	}
}

// Peers gives the pods that run k0s the addresses of each other, also of those that are starting or stopping.
func PeerService(names Names) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: names.meta(RolePeers, names.Peers()),
		Spec: corev1.ServiceSpec{
			ClusterIP:                corev1.ClusterIPNone,
			Selector:                 names.Selector(RoleControlPlane),
			PublishNotReadyAddresses: true,
		},
	}
}

// kept is the address that a Service asks for: the published one when it is made again, and then as long as it lives. What
// lives without asking is left alone: some load balancers take a change for a new wish.
func kept(published Endpoint, live *corev1.Service, asked func(*corev1.Service) string) string {
	if _, err := netip.ParseAddr(published.Host); err != nil || published.Source != SourceService {
		return ""
	}
	if live == nil || asked(live) == published.Host {
		return published.Host
	}
	return ""
}

func servicePort(name string, port int32) corev1.ServicePort {
	return corev1.ServicePort{Name: name, Port: port, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromString(name)}
}
