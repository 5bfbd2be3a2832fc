// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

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

// EndpointInput is the input of [DecideEndpoint].
type EndpointInput struct {
	// Published is the endpoint that was recorded at initialization. It is zero until then.
	Published Endpoint
	// Spec is spec.controlPlaneEndpoint.
	Spec clusterv1.APIEndpoint
	// ExternalAddress is spec.externalAddress.
	ExternalAddress string
	// Ingress is spec.ingress.
	Ingress controlplanev1.IngressSpec
	// Service is the live Service, or nil if it does not exist.
	Service *corev1.Service
	// Nodes are the nodes of the management cluster; only needed for NodePort.
	Nodes []corev1.Node
	// NodesUnknown is set if the Nodes of a remote host could not be listed.
	NodesUnknown bool
}

// EndpointDecision is the result of [DecideEndpoint].
type EndpointDecision struct {
	// Endpoint is the selected endpoint. Its host is empty while WaitingFor is set.
	Endpoint Endpoint
	// WaitingFor describes a missing prerequisite, as a phrase that follows "waiting for".
	WaitingFor string
	// Problem explains why the published endpoint no longer routes to the control plane, and how to fix it.
	Problem string
	// Note is a caveat to show to the user.
	Note string
	// Hint is advice to show if the endpoint does not respond.
	Hint string
}

// DecideEndpoint selects the control plane endpoint. A published endpoint never changes. Before publication, the user's
// address takes precedence over the address of the Service.
func DecideEndpoint(in EndpointInput) EndpointDecision {
	published := in.Published
	if published.BehindGateway() || published.Host == "" && in.Ingress.IsSet() {
		return EndpointDecision{Endpoint: cmp.Or(published, ingressEndpoint(in.Ingress))}
	}
	if published.Host != "" && published.Source != SourceUser {
		return EndpointDecision{Endpoint: published, Problem: in.mismatch(), Hint: in.hint()}
	}
	if in.Service == nil {
		return EndpointDecision{WaitingFor: "the Service of the control plane"}
	}
	api, konnectivity := servedPort(in.Service, PortAPI), servedPort(in.Service, PortKonnectivity)
	if api == 0 || konnectivity == 0 {
		return EndpointDecision{WaitingFor: "the management cluster to allocate node ports for Service " + in.Service.Name}
	}
	decision := in.host()
	decision.Endpoint.Port = cmp.Or(decision.Endpoint.Port, api)
	decision.Endpoint.KonnectivityPort = konnectivity
	if published.Source == SourceUser && published.KonnectivityPort != konnectivity {
		decision.Endpoint.KonnectivityPort = published.KonnectivityPort
		decision.Note = fmt.Sprintf("konnectivity agents use port %d of %s, but Service %s listens on %d; forward the "+
			"agents' port to the Service port, or logs, exec and webhooks will fail",
			published.KonnectivityPort, published.Host, in.Service.Name, konnectivity)
	}
	return decision
}

func (in EndpointInput) host() EndpointDecision {
	switch {
	case in.Published.Host != "": // A recreated control plane may have neither of the spec fields.
		return EndpointDecision{Endpoint: in.Published}
	case in.Spec.Host != "":
		return EndpointDecision{Endpoint: Endpoint{Host: in.Spec.Host, Port: in.Spec.Port, Source: SourceUser}}
	case in.ExternalAddress != "":
		host, port := splitAddress(in.ExternalAddress)
		return EndpointDecision{Endpoint: Endpoint{Host: host, Port: port, Source: SourceUser}}
	}
	switch controlplanev1.ServiceType(in.Service.Spec.Type) {
	case controlplanev1.ServiceTypeLoadBalancer:
		if hosts := LoadBalancerHosts(in.Service); len(hosts) > 0 {
			return EndpointDecision{Endpoint: Endpoint{Host: hosts[0], Source: SourceService}}
		}
		return EndpointDecision{WaitingFor: "an address for LoadBalancer Service " + in.Service.Name +
			"; check that the management cluster has a load balancer controller. On k3s, each control " +
			"plane also needs its own service.apiPort and service.konnectivityPort"}
	case controlplanev1.ServiceTypeNodePort:
		if host := nodeFor(in.Service, readyHosts(in.Nodes)); host != "" {
			return EndpointDecision{Endpoint: Endpoint{Host: host, Source: SourceNode}}
		}
		return EndpointDecision{WaitingFor: "a Ready node of the management cluster with an InternalIP"}
	default:
		return EndpointDecision{
			Endpoint: Endpoint{Host: in.Service.Spec.ClusterIP, Source: SourceService},
			Note: "The endpoint is the cluster IP of the Service, so machines must be in the network of the " +
				"management cluster. For other machines, create a new Cluster with service.type or externalAddress.",
		}
	}
}

// mismatch explains why a published Service or node address no longer routes to the control plane, or returns "".
func (in EndpointInput) mismatch() string {
	published, service := in.Published, in.Service
	switch {
	case service == nil:
		return "" // The Service is about to be recreated.
	case published.Source == SourceNode && !in.NodesUnknown && !slices.Contains(readyHosts(in.Nodes), published.Host):
		return "no Ready node of the management cluster has the endpoint address " + published.Host + ", so machines " +
			"cannot reach the control plane; assign the address to a node again. In new clusters, use a LoadBalancer or " +
			"externalAddress to avoid depending on one node"
	case published.Source == SourceNode:
		return ""
	case servedPort(service, PortAPI) != published.Port:
		return fmt.Sprintf("machines use port %d of %s, but Service %s listens on %d; set service.apiPort back to %d",
			published.Port, published.Host, service.Name, servedPort(service, PortAPI), published.Port)
	}
	hosts := ServiceAddresses(service)
	if len(hosts) == 0 || slices.Contains(hosts, published.Host) {
		return "" // While the load balancer is pending, the old address may still work.
	}
	return in.restoreAddressAdvice(strings.Join(hosts, ", "))
}

// hint returns advice if the LoadBalancer Service has no address.
func (in EndpointInput) hint() string {
	if in.Service == nil || in.Service.Spec.Type != corev1.ServiceTypeLoadBalancer ||
		len(LoadBalancerHosts(in.Service)) > 0 {
		return ""
	}
	return in.restoreAddressAdvice("no address")
}

// restoreAddressAdvice explains how to make the published address work again.
func (in EndpointInput) restoreAddressAdvice(current string) string {
	if net.ParseIP(in.Published.Host) == nil {
		return fmt.Sprintf(
			"machines use the host name %s, but Service %s has %s. A replaced load balancer cannot get its old "+
				"name back; map the old name to the new address in /etc/hosts on the machines, or create a new Cluster with "+
				"your own DNS name as externalAddress",
			in.Published.Host,
			in.Service.Name,
			current,
		)
	}
	return fmt.Sprintf("machines use the address %s, but Service %s has %s; release %s if it is in use elsewhere, "+
		"then delete the Service so that it is recreated with the old address",
		in.Published.Host, in.Service.Name, current, in.Published.Host)
}

// splitAddress splits an external address into host and port; the port is 0 when there is none.
func splitAddress(address string) (host string, port int32) {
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

// servedPort returns the externally visible number of a Service port, or 0 if it is not allocated.
func servedPort(service *corev1.Service, name string) int32 {
	for _, port := range service.Spec.Ports {
		if port.Name != name {
			continue
		}
		if service.Spec.Type == corev1.ServiceTypeNodePort {
			return port.NodePort
		}
		return port.Port
	}
	return 0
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

// nodeFor picks a host by rendezvous hashing, which spreads Services across hosts and keeps each choice stable.
func nodeFor(service *corev1.Service, hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	weight := func(host string) string {
		sum := sha256.Sum256([]byte(service.Namespace + "/" + service.Name + "@" + host))
		return string(sum[:])
	}
	return slices.MaxFunc(hosts, func(a, b string) int { return strings.Compare(weight(a), weight(b)) })
}

// readyHosts returns the internal IPs of Ready nodes.
func readyHosts(nodes []corev1.Node) []string {
	var hosts []string
	for i := range nodes {
		at := slices.IndexFunc(nodes[i].Status.Addresses, func(a corev1.NodeAddress) bool {
			return a.Type == corev1.NodeInternalIP
		})
		if at >= 0 && NodeReady(&nodes[i]) {
			hosts = append(hosts, nodes[i].Status.Addresses[at].Address)
		}
	}
	return hosts
}

// NodeReady reports whether the node's Ready condition is True.
func NodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// InternalURL returns the URL of the API server through the DNS name of its Service in the management cluster.
func InternalURL(names Names, service *corev1.Service) string {
	endpoint := Endpoint{Host: names.host(service.Name), Port: PortNamed(service, PortAPI).Port}
	return endpoint.URL()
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
