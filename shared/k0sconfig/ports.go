// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"net"
	"strconv"
)

const (
	// DefaultAPIPort is where kube-apiserver listens unless told otherwise.
	DefaultAPIPort = 6443
	// DefaultKonnectivityPort is where the konnectivity server waits for agents
	// unless told otherwise.
	DefaultKonnectivityPort = 8132
	// DefaultJoinPort is where k0s's own API waits for controllers that join
	// unless told otherwise.
	DefaultJoinPort = 9443
)

// Ports are those on which k0s listens.
type Ports struct {
	// API is kube-apiserver's.
	API int
	// Konnectivity is the one for agents.
	Konnectivity int
}

// listenPorts are where k0s will listen. 0 in what the user chose is no choice.
func listenPorts(facts Inputs, chosen Ports) Ports {
	return Ports{
		API:          cmp.Or(facts.API.Port, chosen.API, DefaultAPIPort),
		Konnectivity: cmp.Or(facts.Konnectivity.Port, chosen.Konnectivity, DefaultKonnectivityPort),
	}
}

// externalAddress is spec.api.externalAddress: the bare host where the ports
// agree, host:port else. Empty when it is unknown.
func externalAddress(facts Inputs, ports Ports) string {
	if external := facts.API.ExternalPort; external != 0 && external != ports.API && facts.API.ExternalHost != "" {
		return hostPort(facts.API.ExternalHost, external)
	}
	return facts.API.ExternalHost
}

// konnectivityAddress is spec.konnectivity.externalAddress; empty when it is
// unknown.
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
