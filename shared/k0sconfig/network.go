// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"net/netip"
	"strings"
)

const (
	podsSource     = "Cluster.spec.clusterNetwork.pods.cidrBlocks"
	servicesSource = "Cluster.spec.clusterNetwork.services.cidrBlocks"
)

// blocks contains the CIDR blocks of one network. k0s expects the IPv4 block in spec.network and the IPv6 block in
// spec.network.dualStack.
type blocks struct {
	v4, v6 string
	// v6First is true if the IPv6 block was listed first.
	v6First bool
}

func (b blocks) dual() bool { return b.v4 != "" && b.v6 != "" }

// blocksOf groups CIDR blocks by address family. It skips invalid blocks, which [networkProblems] reports.
func blocksOf(cidrs []string) blocks {
	var sorted blocks
	for i, cidr := range cidrs {
		prefix, err := netip.ParsePrefix(cidr)
		switch {
		case err != nil:
		case prefix.Addr().Is4():
			sorted.v4 = cidr
		default:
			sorted.v6, sorted.v6First = cidr, i == 0
		}
	}
	return sorted
}

func networkValues(inputs Inputs) []managedValue {
	pods, services := blocksOf(inputs.PodCIDRs), blocksOf(inputs.ServiceCIDRs)
	network, dualStack := at("spec.network"), at("spec.network.dualStack")
	values := []managedValue{
		{field: network.child("podCIDR"), value: pods.v4, source: podsSource},
		{field: network.child("serviceCIDR"), value: services.v4, source: servicesSource},
		{field: dualStack.child("IPv6podCIDR"), value: pods.v6, source: podsSource},
		{field: dualStack.child("IPv6serviceCIDR"), value: services.v6, source: servicesSource},
		{
			field:  network.child("clusterDomain"),
			value:  inputs.ServiceDomain,
			source: "Cluster.spec.clusterNetwork.serviceDomain",
		},
		{field: network.child("primaryAddressFamily"), value: primaryFamily(services), source: servicesSource},
	}
	set := values[:0]
	for _, value := range values {
		if value.value != "" {
			value.alternative = "; to use this value in a new cluster, set it in the Cluster"
			set = append(set, value)
		}
	}
	if pods.dual() && services.dual() {
		set = append(set, managedValue{field: dualStack.child("enabled"), value: true, source: podsSource})
	}
	return set
}

// primaryFamily returns the family of the first block of a dual-stack network, or "" for a single-stack network.
func primaryFamily(services blocks) string {
	switch {
	case !services.dual():
		return ""
	case services.v6First:
		return "IPv6"
	default:
		return "IPv4"
	}
}

// networkProblems reports Cluster networks that k0s does not support.
func networkProblems(document map[string]any, inputs Inputs) []Problem {
	problems := append(blockProblems(podsSource, inputs.PodCIDRs), blockProblems(servicesSource, inputs.ServiceCIDRs)...)
	if domain := inputs.ServiceDomain; domain != "" && !isDNSName(domain) {
		problems = append(problems, invalid(at("Cluster.spec.clusterNetwork.serviceDomain"), domain, "is not a DNS name",
			"use a value such as cluster.local")...)
	}
	if len(problems) > 0 {
		return problems
	}
	if blocksOf(inputs.PodCIDRs).dual() != blocksOf(inputs.ServiceCIDRs).dual() {
		problems = append(problems, Problem{
			Path: podsSource, Message: "and " + servicesSource + " do not have the same address families",
			Fix: "list an IPv4 and an IPv6 block in both, or one IPv4 block in each",
		})
	}
	return append(problems, dualStackProblems(document, inputs)...)
}

// dualStackProblems rejects dualStack if the Cluster specifies single-stack networks.
func dualStackProblems(document map[string]any, inputs Inputs) []Problem {
	field := at("spec.network.dualStack.enabled")
	specified := len(inputs.PodCIDRs)+len(inputs.ServiceCIDRs) > 0
	if !lookupAs[bool](document, field) || !specified || blocksOf(inputs.PodCIDRs).dual() {
		return nil
	}
	return []Problem{
		{
			Path:    field.String(),
			Value:   "true",
			Message: "contradicts the single-stack CIDR blocks in Cluster.spec.clusterNetwork",
			Fix:     "list the IPv6 blocks there and remove dualStack from the k0s configuration",
		},
	}
}

func blockProblems(source string, cidrs []string) []Problem {
	for _, cidr := range cidrs {
		if _, err := netip.ParsePrefix(cidr); err != nil {
			return []Problem{{
				Path: source, Value: formatValue(cidr), Message: "is not a CIDR block",
				Fix: "use a value such as 10.244.0.0/16",
			}}
		}
	}
	sorted := blocksOf(cidrs)
	if len(cidrs) == 0 || len(cidrs) == 1 && sorted.v4 != "" || len(cidrs) == 2 && sorted.dual() {
		return nil
	}
	return []Problem{{
		Path: source, Value: formatValue(strings.Join(cidrs, ",")), Message: "is not a combination that k0s can use",
		Fix: "list one IPv4 block, or one IPv4 and one IPv6 block",
	}}
}
