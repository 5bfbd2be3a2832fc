// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"errors"
	"fmt"
	"net/netip"
)

// ErrPoolExhausted means that no free address is left.
var ErrPoolExhausted = errors.New("all addresses are in use")

// Pool is a range of machine addresses in a /24, and a /16 that is divided into pod subnets. The pod subnet is derived
// from the address, so routes can be added for machines that do not exist yet.
type Pool struct {
	First, Last netip.Addr
	Pods        netip.Prefix
}

// Free returns the lowest address that is not taken.
func (p Pool) Free(taken []netip.Addr) (netip.Addr, error) {
	used := make(map[netip.Addr]bool, len(taken))
	for _, address := range taken {
		used[address] = true
	}
	for _, address := range p.addresses() {
		if !used[address] {
			return address, nil
		}
	}
	return netip.Addr{}, ErrPoolExhausted
}

// PodSubnet returns the pod subnet of the machine with the given address.
func (p Pool) PodSubnet(machine netip.Addr) netip.Prefix {
	pods := p.Pods.Addr().As4()
	pods[2] = lastOctet(machine)
	return netip.PrefixFrom(netip.AddrFrom4(pods), 24)
}

// routes returns ip(8) commands that add routes to the pod subnets of all other machines.
func (p Pool) routes(from netip.Addr) []string {
	var routes []string
	for _, address := range p.addresses() {
		if address != from {
			routes = append(routes, fmt.Sprintf("route replace %s via %s", p.PodSubnet(address), address))
		}
	}
	return routes
}

func (p Pool) addresses() []netip.Addr {
	var all []netip.Addr
	for address := p.First; address.Compare(p.Last) <= 0; address = address.Next() {
		all = append(all, address)
	}
	return all
}

func lastOctet(address netip.Addr) byte {
	return address.As4()[3]
}
