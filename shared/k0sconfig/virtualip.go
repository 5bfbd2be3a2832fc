// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"net/netip"
	"slices"
)

// maxAuthPass is the maximum length of a VRRP password in bytes.
const maxAuthPass = 8

// virtualIPProblems reports VRRP settings that cannot work. They would keep the endpoint from ever coming up, so the first
// controller could not report them. k0s validates them even if load balancing is disabled.
func virtualIPProblems(document map[string]any) []Problem {
	const section = "spec.network.controlPlaneLoadBalancing"
	var problems []Problem
	for i, item := range lookupAs[[]any](document, at(section+".keepalived.vrrpInstances")) {
		instance, _ := item.(map[string]any)
		prefix := fmt.Sprintf("%s.keepalived.vrrpInstances[%d].", section, i)
		if pass := lookupAs[string](instance, at("authPass")); pass == "" || len(pass) > maxAuthPass {
			problems = append(problems, Problem{
				Path: prefix + "authPass", Message: "is missing or invalid", Fix: "specify a string of 1 to 8 characters",
			})
		}
		if ips := lookupAs[[]any](instance, at("virtualIPs")); len(ips) == 0 || slices.ContainsFunc(ips, isNotCIDR) {
			problems = append(problems, Problem{
				Path: prefix + "virtualIPs", Value: fmt.Sprint(ips), Message: "must list addresses in CIDR notation",
				Fix: "include the prefix length, as in 192.0.2.10/24",
			})
		}
		source := lookupAs[string](instance, at("unicastSourceIP"))
		if source != "" || len(lookupAs[[]any](instance, at("unicastPeers"))) > 0 {
			problems = append(problems, Problem{
				Path: prefix + "unicastSourceIP", Value: formatValue(source), Message: "cannot be the same on all controllers",
				Fix: "remove unicastSourceIP and unicastPeers to use multicast",
			})
		}
	}
	return problems
}

func isNotCIDR(value any) bool {
	_, err := netip.ParsePrefix(fmt.Sprint(value))
	return err != nil
}
