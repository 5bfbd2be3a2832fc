// SPDX-License-Identifier: Apache-2.0

// Package endpoint selects the address of a control plane, and explains why an address cannot work. It performs no I/O.
package endpoint

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// Input is the input of [Select].
type Input struct {
	// Published is the endpoint that was recorded at initialization. It is zero until then.
	Published desired.Endpoint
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

// Decision is the result of [Select].
type Decision struct {
	// Endpoint is the selected endpoint. Its host is empty while WaitingFor is set.
	Endpoint desired.Endpoint
	// WaitingFor describes a missing prerequisite, as a phrase that follows "waiting for".
	WaitingFor string
	// Problem explains why the published endpoint no longer routes to the control plane, and how to fix it.
	Problem string
	// Note is a caveat to show to the user.
	Note string
	// Hint is advice to show if the endpoint does not respond.
	Hint string
}

// Select chooses the control plane endpoint. A published endpoint never changes. Before publication, the user's
// address takes precedence over the address of the Service.
func Select(in Input) Decision {
	published := in.Published
	if published.BehindGateway() || published.Host == "" && in.Ingress.IsSet() {
		return Decision{Endpoint: cmp.Or(published, desired.IngressEndpoint(in.Ingress))}
	}
	if published.Host != "" && published.Source != desired.SourceUser {
		return Decision{Endpoint: published, Problem: in.mismatch(), Hint: in.hint()}
	}
	if in.Service == nil {
		return Decision{WaitingFor: "the Service of the control plane"}
	}
	api, konnectivity := servedPort(in.Service, desired.PortAPI), servedPort(in.Service, desired.PortKonnectivity)
	if api == 0 || konnectivity == 0 {
		return Decision{WaitingFor: "the management cluster to allocate node ports for Service " + in.Service.Name}
	}
	decision := in.host()
	decision.Endpoint.Port = cmp.Or(decision.Endpoint.Port, api)
	decision.Endpoint.KonnectivityPort = konnectivity
	if published.Source == desired.SourceUser && published.KonnectivityPort != konnectivity {
		decision.Endpoint.KonnectivityPort = published.KonnectivityPort
		decision.Note = fmt.Sprintf("konnectivity agents use port %d of %s, but Service %s listens on %d; forward the "+
			"agents' port to the Service port, or logs, exec and webhooks will fail",
			published.KonnectivityPort, published.Host, in.Service.Name, konnectivity)
	}
	return decision
}

func (in Input) host() Decision {
	switch {
	case in.Published.Host != "": // A recreated control plane may have neither of the spec fields.
		return Decision{Endpoint: in.Published}
	case in.Spec.Host != "":
		return Decision{Endpoint: desired.Endpoint{Host: in.Spec.Host, Port: in.Spec.Port, Source: desired.SourceUser}}
	case in.ExternalAddress != "":
		host, port := desired.SplitAddress(in.ExternalAddress)
		return Decision{Endpoint: desired.Endpoint{Host: host, Port: port, Source: desired.SourceUser}}
	}
	switch controlplanev1.ServiceType(in.Service.Spec.Type) {
	case controlplanev1.ServiceTypeLoadBalancer:
		if hosts := desired.LoadBalancerHosts(in.Service); len(hosts) > 0 {
			return Decision{Endpoint: desired.Endpoint{Host: hosts[0], Source: desired.SourceService}}
		}
		return Decision{WaitingFor: "an address for LoadBalancer Service " + in.Service.Name +
			"; check that the management cluster has a load balancer controller. On k3s, each control " +
			"plane also needs its own service.apiPort and service.konnectivityPort"}
	case controlplanev1.ServiceTypeNodePort:
		if host := nodeFor(in.Service, readyHosts(in.Nodes)); host != "" {
			return Decision{Endpoint: desired.Endpoint{Host: host, Source: desired.SourceNode}}
		}
		return Decision{WaitingFor: "a Ready node of the management cluster with an InternalIP"}
	default:
		return Decision{
			Endpoint: desired.Endpoint{Host: in.Service.Spec.ClusterIP, Source: desired.SourceService},
			Note: "The endpoint is the cluster IP of the Service, so machines must be in the network of the " +
				"management cluster. For other machines, create a new Cluster with service.type or externalAddress.",
		}
	}
}

// mismatch explains why a published Service or node address no longer routes to the control plane, or returns "".
func (in Input) mismatch() string {
	published, service := in.Published, in.Service
	switch {
	case service == nil:
		return "" // The Service is about to be recreated.
	case published.Source == desired.SourceNode && !in.NodesUnknown &&
		!slices.Contains(readyHosts(in.Nodes), published.Host):
		return "no Ready node of the management cluster has the endpoint address " + published.Host + ", so machines " +
			"cannot reach the control plane; assign the address to a node again. In new clusters, use a LoadBalancer or " +
			"externalAddress to avoid depending on one node"
	case published.Source == desired.SourceNode:
		return ""
	case servedPort(service, desired.PortAPI) != published.Port:
		return fmt.Sprintf("machines use port %d of %s, but Service %s listens on %d; set service.apiPort back to %d",
			published.Port, published.Host, service.Name, servedPort(service, desired.PortAPI), published.Port)
	}
	hosts := desired.ServiceAddresses(service)
	if len(hosts) == 0 || slices.Contains(hosts, published.Host) {
		return "" // While the load balancer is pending, the old address may still work.
	}
	return in.restoreAddressAdvice(strings.Join(hosts, ", "))
}

// hint returns advice if the LoadBalancer Service has no address.
func (in Input) hint() string {
	if in.Service == nil || in.Service.Spec.Type != corev1.ServiceTypeLoadBalancer ||
		len(desired.LoadBalancerHosts(in.Service)) > 0 {
		return ""
	}
	return in.restoreAddressAdvice("no address")
}

// restoreAddressAdvice explains how to make the published address work again.
func (in Input) restoreAddressAdvice(current string) string {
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
