// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// rule is an iptables rule on the host.
type rule struct {
	table, chain string
	match        []string
}

// rules allows traffic within the lab network, to the host, and to external networks through NAT. The FORWARD rules are
// needed because bridged packets traverse that chain with bridge-nf-call-iptables, and container engines set its policy
// to DROP.
func rules() []rule {
	return []rule{
		{"filter", "INPUT", []string{"-i", layout.Bridge, "-j", "ACCEPT"}},
		{"filter", "FORWARD", []string{"-i", layout.Bridge, "-j", "ACCEPT"}},
		{"filter", "FORWARD", []string{"-o", layout.Bridge, "-j", "ACCEPT"}},
		{"nat", "POSTROUTING", []string{"-s", layout.Subnet, "!", "-o", layout.Bridge, "-j", "MASQUERADE"}},
	}
}

// arguments returns the iptables arguments for the rule, with a comment that identifies the lab. verb is -C, -I or -D.
func (r rule) arguments(verb string) []string {
	arguments := []string{"-w", "-t", r.table, verb, r.chain, "-m", "comment", "--comment", "k0smotron-lab"}
	return append(arguments, r.match...)
}

func ensureFirewall(ctx context.Context) error {
	for _, r := range rules() {
		if err := command.Run(ctx, "iptables", r.arguments("-C")...); err == nil {
			continue
		}
		if err := command.Run(ctx, "iptables", r.arguments("-I")...); err != nil {
			return err
		}
	}
	return nil
}

func removeFirewall(ctx context.Context) {
	for _, r := range rules() {
		for command.Run(ctx, "iptables", r.arguments("-D")...) == nil { // Repeat to delete duplicates.
			continue
		}
	}
}
