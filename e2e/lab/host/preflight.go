// SPDX-License-Identifier: Apache-2.0

// Package host checks and prepares the machine the lab runs on.
package host

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// marker is the file that identifies a state directory as owned by the lab.
const marker = ".k0smotron-lab"

// Info is the input to the preflight checks.
type Info struct {
	OS     string
	UID    int
	HasApt bool
	// Links maps the names of network devices to their addresses.
	Links map[string][]netip.Prefix
	// Routes are the entries of the main routing table.
	Routes []Route
	// StateEntries are the file names in the state directory, if it exists.
	StateEntries []string
}

// Route is a routing table entry.
type Route struct {
	To     netip.Prefix
	Device string
}

// Check returns an error if the lab cannot run on the host. Other container engines, clusters and networks are accepted
// unless they conflict with the lab.
func Check(info Info) error {
	if info.OS != "linux" {
		return fmt.Errorf(
			"the lab requires Linux (network namespaces, cgroups, systemd-nspawn), but the host runs %s",
			info.OS,
		)
	}
	var errs []error
	if info.UID != 0 {
		errs = append(errs, fmt.Errorf("the lab requires root, but the user ID is %d; run it with sudo", info.UID))
	}
	if !info.HasApt {
		errs = append(
			errs,
			errors.New("the lab requires apt-get (Debian or Ubuntu) to install containerd, runc and the CNI plugins"),
		)
	}
	errs = append(errs, bridgeCollision(info), routeCollision(info), stateCollision(info))
	return errors.Join(errs...)
}

func bridgeCollision(info Info) error {
	addresses, exists := info.Links[layout.Bridge]
	if !exists || slices.Contains(addresses, netip.PrefixFrom(netip.MustParseAddr(layout.HostIP), layout.PrefixLen)) {
		return nil
	}
	if len(addresses) == 0 {
		return nil // An earlier run was interrupted before it set the address.
	}
	return fmt.Errorf("network device %s already exists with address %s instead of %s/%d; remove or rename the device",
		layout.Bridge, addresses[0], layout.HostIP, layout.PrefixLen)
}

func routeCollision(info Info) error {
	subnet := netip.MustParsePrefix(layout.Subnet)
	for _, route := range info.Routes {
		if route.Device != layout.Bridge && route.To.Bits() > 0 && route.To.Overlaps(subnet) {
			return fmt.Errorf(
				"the lab subnet %s overlaps the route to %s on %s; remove that route",
				subnet,
				route.To,
				route.Device,
			)
		}
	}
	return nil
}

func stateCollision(info Info) error {
	if len(info.StateEntries) == 0 || slices.Contains(info.StateEntries, marker) {
		return nil
	}
	entries := info.StateEntries
	if len(entries) > 3 {
		entries = append(slices.Clone(entries[:3]), "...")
	}
	return fmt.Errorf(
		"the state directory contains files that the lab did not create (%s); move them elsewhere",
		strings.Join(entries, ", "),
	)
}
