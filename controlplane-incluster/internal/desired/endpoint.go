// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/identity"
)

const defaultIngressPort = 443

// Endpoint sources.
const (
	// SourceUser is spec.ingress, spec.externalAddress or spec.controlPlaneEndpoint. It does not depend on the Service.
	SourceUser = "User"
	// SourceService is the cluster IP or load balancer address of the Service.
	SourceService = "Service"
	// SourceNode is the address of a management cluster node.
	SourceNode = "Node"
)

// Endpoint is the address that machines and clients use to reach a control plane.
type Endpoint = identity.Endpoint

// SplitAddress splits an external address into host and port; the port is 0 when there is none.
func SplitAddress(address string) (host string, port int32) {
	name, text, err := net.SplitHostPort(address)
	if err != nil {
		return strings.Trim(address, "[]"), 0
	}
	number, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return strings.Trim(address, "[]"), 0
	}
	return name, int32(number)
}

// LoadBalancerHosts returns the load balancer addresses of service, which may be nil.
func LoadBalancerHosts(service *corev1.Service) []string {
	if service == nil {
		return nil
	}
	var hosts []string
	for _, ingress := range service.Status.LoadBalancer.Ingress {
		if host := cmp.Or(ingress.Hostname, ingress.IP); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// InternalURL returns the URL of the API server through the DNS name of its Service in the management cluster.
func InternalURL(names Names, service *corev1.Service) string {
	endpoint := Endpoint{Host: names.host(service.Name), Port: PortNamed(service, PortAPI).Port}
	return endpoint.URL()
}

// IngressEndpoint returns the endpoint that spec.ingress describes.
func IngressEndpoint(spec controlplanev1.IngressSpec) Endpoint {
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
	case published.BehindGateway() && published != IngressEndpoint(spec):
		return fmt.Errorf("spec.ingress must keep apiHost %s, konnectivityHost %s and port %d, because machines use them",
			published.Host, published.KonnectivityHost, published.Port)
	case !published.BehindGateway() && published.Host != "" && spec.IsSet():
		return fmt.Errorf("spec.ingress cannot be added, because machines connect directly to %s", published.URL())
	}
	return nil
}
