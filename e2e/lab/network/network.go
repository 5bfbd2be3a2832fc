// SPDX-License-Identifier: Apache-2.0

// Package network sets up the bridge network that connects the host, the management cluster and the machines. All setup
// and removal functions are idempotent.
package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// netnsDir is where ip(8) keeps namespaces.
const netnsDir = "/run/netns"

// Attachment describes a network namespace that is connected to the bridge.
type Attachment struct {
	// Netns is the name of the namespace. Its interface is named eth0.
	Netns string
	// Veth is the name of the host end of the veth pair, at most 15 characters.
	Veth string
	// Address is the IP address of eth0.
	Address string
}

// Mgmt returns the attachment of the management cluster.
func Mgmt() Attachment {
	return Attachment{Netns: layout.MgmtNetns, Veth: layout.MgmtVeth, Address: layout.MgmtIP}
}

// Balancers returns the attachment of the control plane load balancers.
func Balancers() Attachment {
	return Attachment{Netns: layout.BalancerNetns, Veth: layout.BalancerVeth, Address: layout.BalancerIP}
}

// EnsureBridge creates the bridge and its firewall and NAT rules.
func EnsureBridge(ctx context.Context) error {
	if !linkExists(layout.Bridge) {
		if err := command.Run(ctx, "ip", "link", "add", layout.Bridge, "type", "bridge"); err != nil {
			return err
		}
	}
	address := fmt.Sprintf("%s/%d", layout.HostIP, layout.PrefixLen)
	if err := batch(ctx, "",
		"address replace "+address+" dev "+layout.Bridge,
		"link set "+layout.Bridge+" up",
	); err != nil {
		return err
	}
	return ensureFirewall(ctx)
}

// Ensure creates a network namespace, connects it to the bridge and adds a default route through the host.
func Ensure(ctx context.Context, attachment Attachment) error {
	if _, err := os.Stat(filepath.Join(netnsDir, attachment.Netns)); errors.Is(err, os.ErrNotExist) {
		if err := command.Run(ctx, "ip", "netns", "add", attachment.Netns); err != nil {
			return err
		}
	}
	if !linkExists(attachment.Veth) {
		if err := command.Run(
			ctx,
			"ip",
			"link",
			"add",
			attachment.Veth,
			"type",
			"veth",
			"peer",
			"name",
			"eth0",
			"netns",
			attachment.Netns,
		); err != nil {
			return err
		}
	}
	if err := batch(ctx, "", "link set "+attachment.Veth+" master "+layout.Bridge+" up"); err != nil {
		return err
	}
	return batch(ctx, attachment.Netns,
		"link set lo up",
		fmt.Sprintf("address replace %s/%d dev eth0", attachment.Address, layout.PrefixLen),
		"link set eth0 up",
		"route replace default via "+layout.HostIP,
	)
}

// EnsureRouting enables forwarding in the management cluster's namespace and adds all LoadBalancer Service addresses to
// it. Connections to an address are rejected until kube-proxy has a rule for it.
func EnsureRouting(ctx context.Context) error {
	if err := addAddresses(ctx, layout.MgmtNetns, LoadBalancerAddresses()); err != nil {
		return err
	}
	// Bridged traffic must traverse iptables so that replies from a pod behind a Service are translated back.
	_ = command.Run(ctx, "modprobe", "br_netfilter")
	sysctl := command.InNetns(layout.MgmtNetns, "sysctl", "-q", "-w",
		"net.ipv4.ip_forward=1", "net.bridge.bridge-nf-call-iptables=1", "net.ipv4.conf.all.rp_filter=0")
	return command.Run(ctx, sysctl[0], sysctl[1:]...)
}

// EnsureBalancers creates the network namespace of the control plane load balancers and adds all their addresses.
func EnsureBalancers(ctx context.Context) error {
	if err := Ensure(ctx, Balancers()); err != nil {
		return err
	}
	return addAddresses(ctx, layout.BalancerNetns, BalancerAddresses())
}

// EnsureDocker creates the network namespace of the Docker engine, and routes to its containers from the host and from the
// management cluster.
func EnsureDocker(ctx context.Context) error {
	attachment := Attachment{Netns: layout.DockerNetns, Veth: layout.DockerNetns, Address: layout.DockerIP}
	if err := Ensure(ctx, attachment); err != nil {
		return err
	}
	route := "route replace " + layout.DockerSubnet + " via " + layout.DockerIP
	return errors.Join(batch(ctx, "", route), batch(ctx, layout.MgmtNetns, route))
}

func addAddresses(ctx context.Context, netns string, addresses []netip.Addr) error {
	commands := make([]string, 0, len(addresses))
	for _, address := range addresses {
		commands = append(commands, fmt.Sprintf("address replace %s/32 dev eth0", address))
	}
	return batch(ctx, netns, commands...)
}

// LoadBalancerAddresses lists the pool of addresses for Services of type LoadBalancer.
func LoadBalancerAddresses() []netip.Addr {
	return addressRange(layout.LoadBalancerFirst, layout.LoadBalancerLast)
}

// BalancerAddresses returns the address pool for control plane load balancers.
func BalancerAddresses() []netip.Addr { return addressRange(layout.BalancerFirst, layout.BalancerLast) }

func addressRange(first, last string) []netip.Addr {
	var pool []netip.Addr
	end := netip.MustParseAddr(last)
	for a := netip.MustParseAddr(first); a.Compare(end) <= 0; a = a.Next() {
		pool = append(pool, a)
	}
	return pool
}

// Remove deletes the veth pair and the network namespace.
func Remove(ctx context.Context, attachment Attachment) error {
	if linkExists(attachment.Veth) {
		if err := command.Run(ctx, "ip", "link", "delete", attachment.Veth); err != nil {
			return err
		}
	}
	if _, err := os.Stat(filepath.Join(netnsDir, attachment.Netns)); err == nil {
		if err := command.Run(ctx, "ip", "netns", "delete", attachment.Netns); err != nil {
			return err
		}
	}
	return nil
}

// RemoveBridge deletes the bridge and its firewall rules.
func RemoveBridge(ctx context.Context) error {
	removeFirewall(ctx)
	if linkExists(layout.Bridge) {
		if err := command.Run(ctx, "ip", "link", "delete", layout.Bridge); err != nil {
			return err
		}
	}
	removeNetnsMount(ctx)
	return nil
}

// removeNetnsMount unmounts /run/netns if no namespaces remain. ip(8) creates this mount and never removes it.
func removeNetnsMount(ctx context.Context) {
	entries, err := os.ReadDir(netnsDir)
	if err != nil || len(entries) > 0 {
		return
	}
	if err := command.Run(ctx, "umount", netnsDir); err == nil {
		_ = os.Remove(netnsDir) // Fails if another mount exists there.
	}
}

func linkExists(name string) bool {
	_, err := os.Stat("/sys/class/net/" + name)
	return err == nil
}

// batch runs ip(8) commands in a single process in netns, or on the host if netns is empty.
func batch(ctx context.Context, netns string, commands ...string) error {
	args := []string{"ip", "-batch", "-"}
	if netns != "" {
		args = command.InNetns(netns, args...)
	}
	return command.RunWithStdin(ctx, strings.NewReader(strings.Join(commands, "\n")+"\n"), args[0], args[1:]...)
}
