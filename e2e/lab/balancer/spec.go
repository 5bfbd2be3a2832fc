// SPDX-License-Identifier: Apache-2.0

package balancer

import (
	"fmt"
	"net/netip"
	"regexp"

	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// Spec is the desired state of a load balancer.
type Spec struct {
	// Name uniquely identifies the load balancer.
	Name string `json:"name"`
	// Ports are forwarded to the same ports on the backends.
	Ports []uint16 `json:"ports"`
	// Backends are the addresses of the target machines, whether or not they are running.
	Backends []netip.Addr `json:"backends,omitempty"`
}

// State is the observed state of a load balancer.
type State struct {
	Name    string     `json:"name"`
	Address netip.Addr `json:"address"`
	// Backends has one entry per port and machine.
	Backends []Backend `json:"backends,omitempty"`
}

// Backend is the state of one port on one machine.
type Backend struct {
	Target netip.AddrPort `json:"target"`
	// Up is true if the backend is healthy and receives connections.
	Up bool `json:"up"`
	// Connections is the number of open connections.
	Connections int `json:"connections"`
}

// record is the stored form of a load balancer.
type record struct {
	Spec

	Address netip.Addr `json:"address"`
}

// validName matches Kubernetes object names, which are safe to use as file names.
var validName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,249}[a-z0-9])?$`)

func (s Spec) validate() error {
	if !validName.MatchString(s.Name) {
		return fmt.Errorf("%w: %q is not a valid load balancer name", machine.ErrInvalid, s.Name)
	}
	if len(s.Ports) == 0 {
		return fmt.Errorf("%w: load balancer %s has no port", machine.ErrInvalid, s.Name)
	}
	for _, port := range s.Ports {
		if port == 0 || port == joinPort {
			return fmt.Errorf("%w: load balancer %s cannot use port %d", machine.ErrInvalid, s.Name, port)
		}
	}
	return nil
}

// joinPort is the port of the k0s join API. It is not allowed because controllers must connect to it directly.
const joinPort = 9443
