// SPDX-License-Identifier: Apache-2.0

package endpoint_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
)

var tiger = desired.Names{Namespace: "zoo", Cluster: "tiger"}

// The user's load balancer forwards to the old node ports, so a recreated Service must request them.
func TestService_RestoresPublishedNodePorts(t *testing.T) {
	t.Parallel()
	published := desired.Endpoint{
		Host:             "api.example.com",
		Port:             31234,
		KonnectivityPort: 31235,
		Source:           desired.SourceUser,
	}
	ports := func(address string, spec controlplanev1.ServiceSpec, live *corev1.Service) []int32 {
		spec.Type = controlplanev1.ServiceTypeNodePort
		settings := controlplanev1.ControlPlaneSettings{Service: spec, ExternalAddress: address}
		rendered := desired.Service(tiger, settings, published, live).Spec.Ports
		return []int32{rendered[0].NodePort, rendered[1].NodePort}
	}
	none := controlplanev1.ServiceSpec{}
	assert.Equal(t, []int32{31234, 31235}, ports("api.example.com", none, nil))
	assert.Equal(
		t,
		[]int32{31234, 31235},
		ports("api.example.com", none, service(none, 31234, 31235)),
		"restored ports must be kept",
	)
	live := service(none, 30001, 30002)
	assert.Equal(t, []int32{31234, 31235}, ports("api.example.com", none, live), "a Service from a backup has new ports")
	live.OwnerReferences = []metav1.OwnerReference{{Name: "tiger"}}
	assert.Equal(
		t,
		[]int32{0, 0},
		ports("api.example.com", none, live),
		"existing ports must not change",
	)
	assert.Equal(t, []int32{0, 31235}, ports("api.example.com:31234", none, nil), "the address's port is not a node port")
	assert.Equal(t, []int32{30500, 31235}, ports("api.example.com", controlplanev1.ServiceSpec{APIPort: 30500}, nil))
}

// service returns a Service with an allocated cluster IP and node ports.
func service(settings controlplanev1.ServiceSpec, nodePorts ...int32) *corev1.Service {
	s := desired.Service(tiger, controlplanev1.ControlPlaneSettings{Service: settings}, desired.Endpoint{}, nil)
	s.Spec.ClusterIP = "10.96.0.7"
	for i, port := range nodePorts {
		s.Spec.Ports[i].NodePort = port
	}
	return s
}

func loadBalancer(ingress ...corev1.LoadBalancerIngress) *corev1.Service {
	s := service(controlplanev1.ServiceSpec{Type: "LoadBalancer", APIPort: 443, KonnectivityPort: 8132})
	s.Status.LoadBalancer.Ingress = ingress
	return s
}

func node(name, ip string, ready corev1.ConditionStatus) corev1.Node {
	return corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status: corev1.NodeStatus{
			Addresses: []corev1.NodeAddress{
				{Type: corev1.NodeHostName, Address: name},
				{Type: corev1.NodeInternalIP, Address: ip},
			},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}},
		},
	}
}

func TestSelect(t *testing.T) {
	t.Parallel()
	nodePort := service(controlplanev1.ServiceSpec{Type: "NodePort"}, 31234, 31567)
	nodes := []corev1.Node{
		node("broken", "10.0.0.1", corev1.ConditionFalse), node("good", "10.0.0.2", corev1.ConditionTrue),
	}
	published := func(host string, port int32, source string) desired.Endpoint {
		return desired.Endpoint{Host: host, Port: port, KonnectivityPort: 8132, Source: source}
	}
	balancer := published("1.2.3.4", 443, desired.SourceService)
	cases := map[string]struct {
		in         endpoint.Input
		want       desired.Endpoint
		waitingFor string
		problem    string
		note       string
	}{
		"LoadBalancerIP": {
			in: endpoint.Input{Service: loadBalancer(corev1.LoadBalancerIngress{IP: "1.2.3.4"})}, want: balancer,
		},
		"LoadBalancerHostname": {
			in: endpoint.Input{Service: loadBalancer(
				corev1.LoadBalancerIngress{}, corev1.LoadBalancerIngress{Hostname: "lb.example.org", IP: "1.2.3.4"})},
			want: published("lb.example.org", 443, desired.SourceService),
		},
		"LoadBalancerPending": {
			in:         endpoint.Input{Service: loadBalancer()},
			waitingFor: "an address for LoadBalancer Service tiger-api",
		},
		"NoService": {waitingFor: "the Service"},
		"NodePortNotAllocated": {
			in:         endpoint.Input{Service: service(controlplanev1.ServiceSpec{Type: "NodePort"}), Nodes: nodes},
			waitingFor: "allocate node ports",
		},
		"ReadyNode": {
			in:   endpoint.Input{Service: nodePort, Nodes: nodes},
			want: desired.Endpoint{Host: "10.0.0.2", Port: 31234, KonnectivityPort: 31567, Source: desired.SourceNode},
		},
		"NoNode": {in: endpoint.Input{Service: nodePort, Nodes: nodes[:1]}, waitingFor: "a Ready node"},
		"ClusterIP": {
			in:   endpoint.Input{Service: service(controlplanev1.ServiceSpec{})},
			want: published("10.96.0.7", 6443, desired.SourceService),
			note: "network of the management cluster",
		},
		"ExternalHost": {
			in:   endpoint.Input{Service: nodePort, ExternalAddress: "a.example.org"},
			want: desired.Endpoint{Host: "a.example.org", Port: 31234, KonnectivityPort: 31567, Source: desired.SourceUser},
		},
		"ExternalHostAndPort": {
			in:   endpoint.Input{Service: loadBalancer(), ExternalAddress: "[2001:db8::1]:6444"},
			want: published("2001:db8::1", 6444, desired.SourceUser),
		},
		"SpecEndpointTakesPrecedence": {
			in: endpoint.Input{
				Service: loadBalancer(corev1.LoadBalancerIngress{IP: "1.2.3.4"}), ExternalAddress: "a.example.org",
				Spec: clusterv1.APIEndpoint{Host: "a.example.org", Port: 6444},
			},
			want: published("a.example.org", 6444, desired.SourceUser),
		},
		"PublishedAddressUnchanged": {
			in:   endpoint.Input{Published: balancer, Service: loadBalancer(corev1.LoadBalancerIngress{IP: "1.2.3.4"})},
			want: balancer,
		},
		"PublishedAddressChanged": {
			in:   endpoint.Input{Published: balancer, Service: loadBalancer(corev1.LoadBalancerIngress{IP: "1.2.3.5"})},
			want: balancer, problem: "machines use the address 1.2.3.4, but Service tiger-api has 1.2.3.5",
		},
		"PublishedNameChanged": {
			in: endpoint.Input{
				Published: published("a.example.org", 443, desired.SourceService),
				Service:   loadBalancer(corev1.LoadBalancerIngress{Hostname: "b.example.org"}),
			},
			want:    published("a.example.org", 443, desired.SourceService),
			problem: "map the old name to the new address",
		},
		"PublishedPortChanged": {
			in: endpoint.Input{
				Published: published("10.96.0.7", 443, desired.SourceService), Service: service(controlplanev1.ServiceSpec{}),
			},
			want:    published("10.96.0.7", 443, desired.SourceService),
			problem: "set service.apiPort back to 443",
		},
		"PublishedUserPortsAreKept": {
			in: endpoint.Input{
				Published: published("a.example.org", 6443, desired.SourceUser), Service: nodePort,
				Spec: clusterv1.APIEndpoint{Host: "a.example.org", Port: 6443}, ExternalAddress: "a.example.org",
			},
			want: published("a.example.org", 6443, desired.SourceUser),
			note: "agents use port 8132 of a.example.org, but Service tiger-api listens on 31567",
		},
		"PublishedServiceIsGone": {in: endpoint.Input{Published: balancer}, want: balancer},
		"PublishedNodeNotReady": {
			in: endpoint.Input{
				Service: nodePort, Nodes: nodes, Published: published("10.0.0.1", 31234, desired.SourceNode),
			},
			want:    published("10.0.0.1", 31234, desired.SourceNode),
			problem: "no Ready node of the management cluster has the endpoint address 10.0.0.1",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			decision := endpoint.Select(tc.in)
			for _, text := range []struct{ got, want string }{
				{decision.WaitingFor, tc.waitingFor}, {decision.Problem, tc.problem}, {decision.Note, tc.note},
			} {
				assert.Contains(t, text.got, text.want)
				assert.Equal(t, text.want == "", text.got == "", text.got)
			}
			if tc.waitingFor == "" {
				assert.Empty(t, cmp.Diff(tc.want, decision.Endpoint))
			}
		})
	}
}

func TestSelect_SpreadsAcrossNodesStably(t *testing.T) {
	t.Parallel()
	nodes := []corev1.Node{
		node("a", "10.0.0.1", corev1.ConditionTrue), node("b", "10.0.0.2", corev1.ConditionTrue),
		node("c", "10.0.0.3", corev1.ConditionTrue),
	}
	used := map[string]int{}
	for i := range 60 {
		s := service(controlplanev1.ServiceSpec{Type: "NodePort"}, 31234, 31567)
		s.Name = fmt.Sprintf("cluster-%d-api", i)
		host := endpoint.Select(endpoint.Input{Service: s, Nodes: nodes}).Endpoint.Host
		used[host]++
		slices.Reverse(nodes)
		assert.Equal(t, host, endpoint.Select(endpoint.Input{Service: s, Nodes: nodes}).Endpoint.Host)
	}
	assert.Len(t, used, 3)
}

func TestEndpoint_URL(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "https://a.example.org:443", desired.Endpoint{Host: "a.example.org", Port: 443}.URL())
	assert.Equal(t, "https://[2001:db8::1]:6443", desired.Endpoint{Host: "2001:db8::1", Port: 6443}.URL())
}
