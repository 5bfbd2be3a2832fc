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
func listenPorts(facts Inputs, chosen Ports) Ports {
	return Ports{
		API:          cmp.Or(facts.API.Port, chosen.API, DefaultAPIPort),
		Konnectivity: cmp.Or(facts.Konnectivity.Port, chosen.Konnectivity, DefaultKonnectivityPort),
	}
}

// externalAddress returns spec.api.externalAddress, or "" if it is unknown. It includes the external port only if that
// differs from the listening port.
func externalAddress(facts Inputs, ports Ports) string {
	if external := facts.API.ExternalPort; external != 0 && external != ports.API && facts.API.ExternalHost != "" {
		return hostPort(facts.API.ExternalHost, external)
	}
	return facts.API.ExternalHost
}

// konnectivityAddress returns spec.konnectivity.externalAddress, or "" if it is unknown.
func konnectivityAddress(facts Inputs, ports Ports) string {
	host := facts.konnectivityHost()
	if !facts.Konnectivity.known() || host == "" {
		return ""
	}
	return hostPort(host, cmp.Or(facts.Konnectivity.ExternalPort, ports.Konnectivity))
}

func (f Inputs) konnectivityHost() string {
	return cmp.Or(f.Konnectivity.ExternalHost, f.API.ExternalHost)
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
