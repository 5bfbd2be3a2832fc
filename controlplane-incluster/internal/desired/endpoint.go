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

// Source tells where the address of an endpoint comes from.
type Source string

// The sources.
const (
	// SourceUser: spec.externalAddress or spec.controlPlaneEndpoint names it. Whoever wrote it sees to it.
	SourceUser Source = "User"
	// SourceService: it is the address of the Service.
	SourceService Source = "Service"
	// SourceNode: it is the address of a node of the management cluster.
	SourceNode Source = "Node"
)

// Endpoint is where a control plane is reached from outside.
type Endpoint struct {
	// Host is a DNS name or an IP address.
	Host string `json:"host"`
	// Port is the port of the API server.
	Port int32 `json:"port"`
	// KonnectivityPort is the port for konnectivity agents at the same host.
	KonnectivityPort int32 `json:"konnectivityPort"`
	// Source tells where the host comes from.
	Source Source `json:"source"`
}

// URL is the address of the API server.
func (e Endpoint) URL() string {
	return "https://" + net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// EndpointFacts are what an endpoint is decided from.
type EndpointInput struct {
	// Published is the endpoint that the cluster was initialised with; zero before.
	Published Endpoint
	// Fixed is spec.controlPlaneEndpoint.
	Spec clusterv1.APIEndpoint
	// ExternalAddress is the user's wish.
	ExternalAddress string
	// Service is the live Service; nil while there is none.
	Service *corev1.Service
	// Nodes are the nodes of the management cluster; only needed for NodePort.
	Nodes []corev1.Node
}

// EndpointDecision is where a control plane is reached, and what is wrong with that.
type EndpointDecision struct {
	// Endpoint is the answer. It has no host while something is awaited.
	Endpoint Endpoint
	// Awaited says what is missing for an answer.
	WaitingFor string
	// Problem says why the endpoint does not lead here although it is known, and how to mend that.
	Problem string
	// Note says what a user should know about it.
	Note string
	// Hint says where to look when nothing answers there.
	Hint string
}

// DecideEndpoint decides where a control plane is reached. What was published stays for ever; before, it is what the user
// names, and then what the Service gives.
func DecideEndpoint(facts EndpointInput) EndpointDecision {
	published := facts.Published
	if published.Host != "" && published.Source != SourceUser {
		return EndpointDecision{Endpoint: published, Problem: facts.lost(), Hint: facts.hint()}
	}
	if facts.Service == nil {
		return EndpointDecision{WaitingFor: "the Service of the control plane"}
	}
	api, konnectivity := servedPort(facts.Service, PortAPI), servedPort(facts.Service, PortKonnectivity)
	if api == 0 || konnectivity == 0 {
		return EndpointDecision{WaitingFor: "the management cluster to allocate node ports for Service " + facts.Service.Name}
	}
	decision := facts.host()
	decision.Endpoint.Port = cmp.Or(decision.Endpoint.Port, api)
	decision.Endpoint.KonnectivityPort = konnectivity
	if published.Source == SourceUser && published.KonnectivityPort != konnectivity {
		decision.Endpoint.KonnectivityPort = published.KonnectivityPort
		decision.Note = fmt.Sprintf("konnectivity agents use port %d of %s, and Service %s listens on %d: something of "+
			"yours has to lead from the one to the other, or logs, exec and webhooks fail",
			published.KonnectivityPort, published.Host, facts.Service.Name, konnectivity)
	}
	return decision
}

func (f EndpointInput) host() EndpointDecision {
	switch {
	case f.Spec.Host != "":
		return EndpointDecision{Endpoint: Endpoint{Host: f.Spec.Host, Port: f.Spec.Port, Source: SourceUser}}
	case f.ExternalAddress != "":
		host, port := splitAddress(f.ExternalAddress)
		return EndpointDecision{Endpoint: Endpoint{Host: host, Port: port, Source: SourceUser}}
	}
	switch controlplanev1.ServiceType(f.Service.Spec.Type) {
	case controlplanev1.ServiceTypeLoadBalancer:
		if hosts := LoadBalancerHosts(f.Service); len(hosts) > 0 {
			return EndpointDecision{Endpoint: Endpoint{Host: hosts[0], Source: SourceService}}
		}
		return EndpointDecision{WaitingFor: "the management cluster to give Service " + f.Service.Name +
			" of type LoadBalancer an address; it needs a load balancer controller for that. On k3s, each control " +
			"plane also needs its own service.apiPort and service.konnectivityPort"}
	case controlplanev1.ServiceTypeNodePort:
		if host := nodeFor(f.Service, readyHosts(f.Nodes)); host != "" {
			return EndpointDecision{Endpoint: Endpoint{Host: host, Source: SourceNode}}
		}
		return EndpointDecision{WaitingFor: "a Ready node of the management cluster with an InternalIP"}
	default:
		return EndpointDecision{
			Endpoint: Endpoint{Host: f.Service.Spec.ClusterIP, Source: SourceService},
			Note: "The control plane is reached at the cluster IP of its Service: machines must be in the network of the " +
				"management cluster. Set service.type or externalAddress for others.",
		}
	}
}

// lost tells why a published endpoint that is ours does not lead here any more.
func (f EndpointInput) lost() string {
	published, service := f.Published, f.Service
	switch {
	case service == nil:
		return "" // It is about to be made again.
	case published.Source == SourceNode && !slices.Contains(readyHosts(f.Nodes), published.Host):
		return "no Ready node of the management cluster has the address " + published.Host + " of the endpoint: machines " +
			"cannot reach the control plane until a node has it again; use a LoadBalancer or externalAddress for an address " +
			"that outlives a node"
	case published.Source == SourceNode:
		return ""
	case servedPort(service, PortAPI) != published.Port:
		return fmt.Sprintf("machines use port %d of %s, and Service %s listens on %d: set service.apiPort back to %d",
			published.Port, published.Host, service.Name, servedPort(service, PortAPI), published.Port)
	}
	hosts := []string{service.Spec.ClusterIP}
	if service.Spec.Type == corev1.ServiceTypeLoadBalancer {
		hosts = LoadBalancerHosts(service)
	}
	if len(hosts) == 0 || slices.Contains(hosts, published.Host) {
		return "" // A load balancer without an address is about to give one, and until then the old one may work.
	}
	return f.wayBack(strings.Join(hosts, ", "))
}

// hint is for a load balancer that gives no address.
func (f EndpointInput) hint() string {
	if f.Service == nil || f.Service.Spec.Type != corev1.ServiceTypeLoadBalancer || len(LoadBalancerHosts(f.Service)) > 0 {
		return ""
	}
	return f.wayBack("none")
}

// wayBack says how the Service gets its old address again.
func (f EndpointInput) wayBack(has string) string {
	if net.ParseIP(f.Published.Host) == nil {
		return fmt.Sprintf(
			"machines use the name %s, and Service %s has %s: a load balancer that was replaced does not get its "+
				"name back; on the machines, let the old name lead to the new address (/etc/hosts), or create a new Cluster, with a "+
				"DNS name of yours as externalAddress",
			f.Published.Host,
			f.Service.Name,
			has,
		)
	}
	return fmt.Sprintf("machines use the address %s, and Service %s has %s: make %s free if something else has taken it, "+
		"then delete the Service; it is made again and asks for the old address",
		f.Published.Host, f.Service.Name, has, f.Published.Host)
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

// servedPort is the port of a Service as clients outside of its cluster see it.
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

// BalancerHosts are the addresses that a load balancer gives to a Service, which may be nil.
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

// nodeFor picks the same host for a Service as long as that is among the hosts, and spreads Services over them.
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

// readyHosts are the internal addresses of Ready nodes.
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

// NodeReady tells whether the kubelet of a node reports that it works.
func NodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}
