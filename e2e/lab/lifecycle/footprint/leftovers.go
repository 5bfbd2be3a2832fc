// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

// Leftovers describes every resource on the host that belongs to the lab, except the cache.
func Leftovers(p layout.Paths, state HostState) []string {
	var found []string
	for _, proc := range state.Processes {
		if reason := ownershipReason(p, proc); reason != "" && !proc.SelfOrAncestor {
			found = append(found, fmt.Sprintf("%s: %s", proc, reason))
		}
	}
	for _, mount := range state.Mounts {
		if isLabMount(p, mount) {
			found = append(found, "mount "+mount.String())
		}
	}
	found = append(found, withKind("network device", LabOwned(state.Links))...)
	found = append(found, withKind("network namespace", LabOwned(state.Namespaces))...)
	found = append(found, withKind("address", filter(state.Addresses, inSubnet))...)
	found = append(found, withKind("route", filter(state.Routes, inSubnet))...)
	found = append(found, withKind("iptables rule", filter(state.Rules, isLabRule))...)
	found = append(found, withKind("cgroup", LabOwned(state.Cgroups))...)
	return append(found, withKind("directory", directories(p, state))...)
}

func withKind(kind string, names []string) []string {
	lines := make([]string, 0, len(names))
	for _, name := range names {
		lines = append(lines, kind+" "+name)
	}
	return lines
}

func filter(lines []string, match func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !match(line) })
}

// ownershipReason returns why a process belongs to the lab, or "" if it does not.
func ownershipReason(p layout.Paths, proc Process) string {
	for _, marker := range proc.Markers {
		if own := process.Marker(p.Run); marker == own || strings.HasPrefix(marker, own+"/") {
			return "started by the lab (" + marker + ")"
		}
	}
	for _, group := range proc.Cgroups {
		if strings.HasPrefix(group, "/"+Prefix) {
			return "in cgroup " + group
		}
	}
	for _, file := range proc.OpenFiles {
		if atOrBelow(p.State, file.Path) || atOrBelow(p.Run, file.Path) {
			return file.Role + " is " + file.Path
		}
	}
	for _, argument := range proc.Args {
		if _, netns, found := strings.Cut(argument, "/run/netns/"); found && strings.HasPrefix(netns, Prefix) {
			return "has argument " + argument
		}
	}
	return ""
}

// isLabMount reports whether a mount belongs to the lab. A mount directly on State, Run or Cache belongs to the user.
func isLabMount(p layout.Paths, mount Mount) bool {
	for _, dir := range []string{p.State, p.Run, p.Cache} {
		if below(dir, mount.Target) || below(dir, mount.Root) || strings.Contains(mount.Options, dir+"/") {
			return true
		}
	}
	return false
}

func below(dir, path string) bool { return strings.HasPrefix(path, dir+"/") }

// atOrBelow reports whether path is dir or inside dir. It accepts the " (deleted)" suffix that /proc adds.
func atOrBelow(dir, path string) bool {
	return below(dir, path) || strings.TrimSuffix(path, " (deleted)") == dir
}

// inSubnet reports whether line starts with a CIDR in the lab subnet.
func inSubnet(line string) bool {
	prefix, err := netip.ParsePrefix(strings.Fields(line)[0])
	return err == nil && netip.MustParsePrefix(layout.Subnet).Contains(prefix.Addr())
}

func isLabRule(rule string) bool {
	network := strings.TrimSuffix(layout.Subnet, "0/24")
	return strings.Contains(rule, Prefix) || strings.Contains(rule, "k0smotron-lab") || strings.Contains(rule, " "+network)
}

// directories returns the lab directories that still exist, except those that the user mounted.
func directories(p layout.Paths, state HostState) []string {
	var found []string
	for _, dir := range []string{p.State, p.Run} {
		isMountPoint := slices.ContainsFunc(state.Mounts, func(mount Mount) bool {
			return mount.Target == dir && mount.SeenBy == ""
		})
		if slices.Contains(state.Files, dir) && !isMountPoint {
			found = append(found, filepath.Clean(dir))
		}
	}
	return found
}
