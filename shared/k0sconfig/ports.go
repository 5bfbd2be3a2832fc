// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"net"
	"strconv"
)

const (
	// DefaultAPIPort is the default port of kube-apiserver.
	DefaultAPIPort = 6443
	// DefaultKonnectivityPort is the default port for konnectivity agents.
	DefaultKonnectivityPort = 8132
	// DefaultJoinPort is the default port of the k0s join API.
	DefaultJoinPort = 9443
)

// Ports contains the ports on which k0s listens.
type Ports struct {
	// API is the port of kube-apiserver.
	API int
	// Konnectivity is the port that konnectivity agents connect to.
	Konnectivity int
}

// listenPorts selects each port from the inputs, the user's configuration or the default, in that order.
func listenPorts(inputs Inputs, user Ports) Ports {
	return Ports{
		API:          cmp.Or(inputs.API.Port, user.API, DefaultAPIPort),
		Konnectivity: cmp.Or(inputs.Konnectivity.Port, user.Konnectivity, DefaultKonnectivityPort),
	}
}

// externalAddress returns spec.api.externalAddress, or "" if it is unknown. It includes the external port only if that
// differs from the listening port.
func externalAddress(inputs Inputs, ports Ports) string {
	if external := inputs.API.ExternalPort; external != 0 && external != ports.API && inputs.API.ExternalHost != "" {
		return hostPort(inputs.API.ExternalHost, external)
	}
	return inputs.API.ExternalHost
}

// konnectivityAddress returns spec.konnectivity.externalAddress, or "" if it is unknown.
func konnectivityAddress(inputs Inputs, ports Ports) string {
	host := inputs.konnectivityHost()
	if !inputs.Konnectivity.known() || host == "" {
		return ""
	}
	return hostPort(host, cmp.Or(inputs.Konnectivity.ExternalPort, ports.Konnectivity))
}

func (in Inputs) konnectivityHost() string {
	return cmp.Or(in.Konnectivity.ExternalHost, in.API.ExternalHost)
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
