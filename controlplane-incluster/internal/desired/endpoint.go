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
)

const defaultIngressPort = 443

// Source is the origin of an endpoint's address.
type Source string

// Endpoint sources.
const (
	// SourceUser is spec.ingress, spec.externalAddress or spec.controlPlaneEndpoint. It does not depend on the Service.
	SourceUser Source = "User"
	// SourceService is the cluster IP or load balancer address of the Service.
	SourceService Source = "Service"
	// SourceNode is the address of a management cluster node.
	SourceNode Source = "Node"
)

// Endpoint is the address that machines and clients use to reach a control plane.
type Endpoint struct {
	// Host is a DNS name or an IP address.
	Host string `json:"host"`
	// Port is the port of the API server.
	Port int32 `json:"port"`
	// KonnectivityHost is set only behind a gateway. Otherwise konnectivity agents use Host.
	KonnectivityHost string `json:"konnectivityHost,omitempty"`
	// KonnectivityPort is the port for konnectivity agents.
	KonnectivityPort int32 `json:"konnectivityPort"`
	// Source is the origin of Host.
	Source Source `json:"source"`
}

// URL returns the URL of the API server.
func (e Endpoint) URL() string {
	return "https://" + net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// KonnectivityAddress returns the host and port for konnectivity agents.
func (e Endpoint) KonnectivityAddress() string {
	return net.JoinHostPort(cmp.Or(e.KonnectivityHost, e.Host), strconv.Itoa(int(e.KonnectivityPort)))
}

// BehindGateway reports whether the endpoint comes from spec.ingress.
func (e Endpoint) BehindGateway() bool { return e.KonnectivityHost != "" }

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
