// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	_ "embed"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Behind a gateway, a pod reaches the "kubernetes" Service on this path:
//
//	pod ── node proxy ══ gateway ══ tunnel sidecar ── API server
//
// The double line is a second TLS connection, which has the konnectivity host name.

const (
	containerTunnel = "tunnel"
	tunnelPort      = 9446

	// The default addresses are reserved for benchmarks (RFC 2544, RFC 5180). Endpoints cannot be loopback or link-local.
	nodeProxyIPv4, nodeProxyIPv6 = "198.19.255.254:7443", "[2001:2::fffe]:7443"
)

//go:embed node_proxy.yaml.tmpl
var nodeProxyManifest string

// nodeProxyAddress returns the endpoint of the "kubernetes" Service for a k0s configuration.
func (k K0s) nodeProxyAddress(config map[string]any) (netip.AddrPort, error) {
	family, fallback := networkValue(config, immutableField{"primaryAddressFamily", "IPv4"}), nodeProxyIPv4
	if family == "IPv6" {
		fallback = nodeProxyIPv6
	}
	text := cmp.Or(k.Settings.Ingress.NodeProxy.Address, fallback)
	address, err := netip.ParseAddrPort(text)
	if ip := address.Addr(); err != nil || !ip.IsGlobalUnicast() || ip.Is4In6() || ip.Zone() != "" ||
		ip.Is6() != (fallback == nodeProxyIPv6) || address.Port() == 0 {
		return address, fmt.Errorf("spec.ingress.nodeProxy.address is %q but must be an %s address and port such as %s, "+
			"and neither loopback nor link-local", text, family, fallback)
	}
	for _, setting := range immutableNetwork() {
		if cidr, err := netip.ParsePrefix(networkValue(config, setting)); err == nil && cidr.Contains(address.Addr()) {
			return address, fmt.Errorf("spec.ingress.nodeProxy.address is %q, which is in the cluster's %s %s; "+
				"choose an unused address", text, setting.key, cidr)
		}
	}
	return address, nil
}

// CheckNodeProxy returns an error if the node proxy or the tunnel cannot work with a k0s configuration.
func (k K0s) CheckNodeProxy(config k0sconfig.Config) error {
	if !k.Settings.Ingress.IsSet() {
		return nil
	}
	if config.Ports.API == tunnelPort || config.Ports.Konnectivity == tunnelPort {
		return fmt.Errorf("port %d is reserved while spec.ingress is set; choose another port in spec.k0sConfig", tunnelPort)
	}
	_, err := k.nodeProxyAddress(config.NodeLocal)
	return err
}

// gatewaySANs includes the node proxy's address, because scrapers connect to the endpoints of the "kubernetes" Service.
func (k K0s) gatewaySANs(user map[string]any) []string {
	address, _ := k.nodeProxyAddress(user) // CheckNodeProxy reports the error.
	if !k.Settings.Ingress.IsSet() || !address.IsValid() {
		return nil
	}
	return []string{k.Endpoint.KonnectivityHost, address.Addr().String()}
}

// endpointManifests returns the objects through which pods in the workload cluster find the API server.
func (k K0s) endpointManifests(provider Provider, config k0sconfig.Config) []byte {
	text := fmt.Appendf(nil, endpointManifest, k.Endpoint.Host, k.Endpoint.Port)
	if !k.Settings.Ingress.IsSet() {
		return text
	}
	address, _ := k.nodeProxyAddress(config.NodeLocal) // K0s.Config has checked it.
	family := corev1.IPv4Protocol
	if address.Addr().Is6() {
		family = corev1.IPv6Protocol
	}
	return append(text, strings.NewReplacer(
		"$ADDRESS", address.String(), "$IP", address.Addr().String(), "$PORT", strconv.Itoa(int(address.Port())),
		"$FAMILY", string(family), "$GATEWAY", strconv.Quote(k.Endpoint.KonnectivityAddress()),
		"$IMAGE", strconv.Quote(cmp.Or(k.Settings.Ingress.NodeProxy.Image, provider.Image)),
		"$CA", base64.StdEncoding.EncodeToString(k.Pairs[pki.KubernetesCA].Cert),
	).Replace(nodeProxyManifest)...)
}

// withTunnel adds the tunnel sidecar behind a gateway. The sidecar takes over the name of the konnectivity port, so the
// Service and the NetworkPolicy follow.
func (k K0s) withTunnel(provider Provider, ports k0sconfig.Ports, pod corev1.PodSpec) corev1.PodSpec {
	if !k.Settings.Ingress.IsSet() {
		return pod
	}
	tunnel := sidecar(containerTunnel, provider.Image, "--listen=:"+strconv.Itoa(tunnelPort), "--pki="+filesPath+"/pki",
		"--api=127.0.0.1:"+strconv.Itoa(ports.API), "--konnectivity=127.0.0.1:"+strconv.Itoa(ports.Konnectivity),
		"--names="+k.Settings.Ingress.KonnectivityHost+","+instance.PodSAN("$("+instance.EnvPodUID+")"))
	tunnel.Env = []corev1.EnvVar{envFromField(instance.EnvPodUID, "metadata.uid"), {Name: "GOMEMLIMIT", Value: "448MiB"}}
	tunnel.Ports = []corev1.ContainerPort{containerPort(PortKonnectivity, tunnelPort)}
	tunnel.Resources.Limits = resources("1", "512Mi")
	tunnel.VolumeMounts = []corev1.VolumeMount{{Name: volumeFiles, MountPath: filesPath, ReadOnly: true}}
	k0s := &pod.Containers[0]
	k0s.Ports = slices.DeleteFunc(k0s.Ports, func(port corev1.ContainerPort) bool { return port.Name == PortKonnectivity })
	pod.Containers = append(pod.Containers, tunnel)
	return pod
}

// HasTunnel reports whether a k0s Deployment, which may be nil, was rendered for a gateway.
func HasTunnel(deployment *appsv1.Deployment) bool {
	return deployment != nil && slices.ContainsFunc(deployment.Spec.Template.Spec.Containers, isTunnel)
}

// isTunnel checks the port, because a user's sidecar can have the same name if there is no gateway.
func isTunnel(container corev1.Container) bool {
	return container.Name == containerTunnel &&
		slices.ContainsFunc(container.Ports, func(port corev1.ContainerPort) bool { return port.Name == PortKonnectivity })
}
