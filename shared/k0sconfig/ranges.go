// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
)

const (
	maskFlag = "node-cidr-mask-size"
	// k0sMaskIPv4 and k0sMaskIPv6 are the prefix lengths that k0s assigns to each Node, regardless of the pod network.
	k0sMaskIPv4, k0sMaskIPv6 = 24, 117
	// maxNodeBits is how much longer than an IPv6 pod network the controller manager allows a Node's prefix to be.
	maxNodeBits = 16
	// minServiceBits is the smallest Service network that kube-apiserver accepts. maxServiceBitsIPv6 is the largest that
	// k0s accepts in a dual-stack cluster.
	minServiceBits, maxServiceBitsIPv6 = 3, 20
)

// addressRange is a network in a merged document. Its prefix is invalid if the network is missing or malformed.
type addressRange struct {
	netip.Prefix

	field path
}

func rangeAt(document map[string]any, key, fallback string) addressRange {
	field := at("spec.network." + key)
	prefix, _ := netip.ParsePrefix(cmp.Or(lookupAs[string](document, field), fallback)) // specRule reports errors.
	return addressRange{Prefix: prefix, field: field}
}

func (r addressRange) hostBits() int { return r.Addr().BitLen() - r.Bits() }

func (r addressRange) reject(message, fix string) []Problem {
	return invalid(r.field, r.String(), message, fix+", in Cluster.spec.clusterNetwork if it is set there")
}

func isDualStack(document map[string]any) bool {
	return lookupAs[bool](document, at("spec.network.dualStack.enabled"))
}

// podRanges returns the pod networks by the flag that sets their Node prefix length.
func podRanges(document map[string]any) map[string]addressRange {
	pods := rangeAt(document, "podCIDR", "10.244.0.0/16")
	if !isDualStack(document) {
		return map[string]addressRange{maskFlag: pods}
	}
	return map[string]addressRange{
		maskFlag + "-ipv4": pods, maskFlag + "-ipv6": rangeAt(document, "dualStack.IPv6podCIDR", ""),
	}
}

func managerFlag(flag string) path { return at("spec.controllerManager.extraArgs").child(flag) }

// needsMask reports whether the pod network is too large for k0s's default, so that the controller manager would exit.
func (r addressRange) needsMask() bool { return r.Addr().Is6() && k0sMaskIPv6-r.Bits() > maxNodeBits }

// defaultMask returns the prefix length of a Node. It prefers the usual /64 if that leaves room for 256 Nodes.
func (r addressRange) defaultMask() int {
	switch {
	case r.Addr().Is4():
		return k0sMaskIPv4
	case !r.needsMask():
		return k0sMaskIPv6
	case r.Bits() <= 56:
		return min(64, r.Bits()+maxNodeBits)
	default:
		return r.Bits() + maxNodeBits
	}
}

// putNodeMasks sets the flags that the pod networks of document require in target.
func putNodeMasks(document, target map[string]any) {
	for flag, pods := range podRanges(document) {
		if pods.needsMask() {
			put(target, managerFlag(flag), cmp.Or(Flags(document, "controllerManager")[flag], strconv.Itoa(pods.defaultMask())))
		}
	}
}

// rangeProblems validates the networks of a merged document. Unless inputs.NetworksKnown is set, it skips the rules that
// the networks of the Cluster could still satisfy.
func rangeProblems(merged map[string]any, inputs Inputs) []Problem {
	problems := slices.Concat(familyProblems(merged, inputs), maskProblems(merged, inputs))
	for _, key := range []string{"serviceCIDR", "dualStack.IPv6serviceCIDR"} {
		switch services := rangeAt(merged, key, ""); {
		case !services.IsValid():
		case services.hostBits() < minServiceBits:
			problems = append(problems, services.reject("has fewer than 8 addresses", "use a larger block")...)
		case services.Addr().Is6() && isDualStack(merged) && services.hostBits() > maxServiceBitsIPv6:
			problems = append(problems, services.reject("is larger than k0s allows", "use a /108 or a smaller block")...)
		}
	}
	mode := at("spec.network.calico.mode")
	if isDualStack(merged) && lookupAs[string](merged, at("spec.network.provider")) == "calico" &&
		lookupAs[string](merged, mode) != "bird" {
		problems = append(problems, invalid(mode, cmp.Or(lookupAs[string](merged, mode), "vxlan"),
			"does not support dual stack", "set it to bird")...)
	}
	return problems
}

func familyProblems(merged map[string]any, inputs Inputs) []Problem {
	pods, services := rangeAt(merged, "podCIDR", ""), rangeAt(merged, "serviceCIDR", "")
	dual := isDualStack(merged)
	for _, primary := range []addressRange{pods, services} {
		if primary.Addr().Is6() && (dual || pods.Addr().Is6() != services.Addr().Is6()) {
			return invalid(primary.field, primary.String(), "is not an IPv4 block", "move IPv6 blocks to spec.network.dualStack")
		}
	}
	// dualStackProblems covers a Cluster that specifies networks.
	required := inputs.NetworksKnown && len(inputs.PodCIDRs)+len(inputs.ServiceCIDRs) == 0
	var problems []Problem
	for _, key := range []string{"dualStack.IPv6podCIDR", "dualStack.IPv6serviceCIDR"} {
		if block := rangeAt(merged, key, ""); dual && !block.Addr().Is6() && (block.IsValid() || required) {
			problems = append(problems, invalid(block.field, lookupAs[string](merged, block.field),
				"is not an IPv6 block", "specify one, because dual stack is enabled")...)
		}
	}
	return problems
}

func maskProblems(merged map[string]any, inputs Inputs) []Problem {
	flags, ranges := Flags(merged, "controllerManager"), podRanges(merged)
	if flags["allocate-node-cidrs"] == "false" {
		return nil
	}
	var problems []Problem
	for _, flag := range []string{maskFlag, maskFlag + "-ipv4", maskFlag + "-ipv6"} {
		pods, applies := ranges[flag]
		switch {
		case pods.IsValid() && (inputs.NetworksKnown || lookupAs[string](merged, pods.field) != ""):
			problems = append(problems, pods.checkMask(flag, cmp.Or(flags[flag], strconv.Itoa(pods.defaultMask())))...)
		case !applies && flags[flag] != "" && (inputs.NetworksKnown || isDualStack(merged)):
			problems = append(problems, invalid(managerFlag(flag), flags[flag], "conflicts with the flags that k0s sets",
				"use "+maskFlag+" for a single stack, and its -ipv4 and -ipv6 variants for dual stack")...)
		}
	}
	return problems
}

func (r addressRange) checkMask(flag, value string) []Problem {
	longest := r.Addr().BitLen()
	if r.Addr().Is6() {
		longest = min(longest, r.Bits()+maxNodeBits)
	}
	if mask, err := strconv.Atoi(value); err == nil && r.Bits() <= mask && mask <= longest {
		return nil
	}
	return invalid(managerFlag(flag), value, "does not fit the pod network "+r.String(),
		fmt.Sprintf("set it to the prefix length for each Node, from %d to %d", r.Bits(), longest))
}
