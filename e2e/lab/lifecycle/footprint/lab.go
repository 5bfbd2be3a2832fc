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

// Of names everything on a machine that is of the lab with these paths; nothing but its cache may be left of one.
func Leftovers(p layout.Paths, m HostState) []string {
	var found []string
	for _, proc := range m.Processes {
		if reason := ownershipReason(p, proc); reason != "" && !proc.SelfOrAncestor {
			found = append(found, fmt.Sprintf("%s: %s", proc, reason))
		}
	}
	for _, mount := range m.Mounts {
		if isLabMount(p, mount) {
			found = append(found, "mount "+mount.String())
		}
	}
	found = append(found, withKind("network device", LabOwned(m.Links))...)
	found = append(found, withKind("network namespace", LabOwned(m.Namespaces))...)
	found = append(found, withKind("address", filter(m.Addresses, inSubnet))...)
	found = append(found, withKind("route", filter(m.Routes, inSubnet))...)
	found = append(found, withKind("packet filter rule", filter(m.Rules, isLabRule))...)
	found = append(found, withKind("cgroup", LabOwned(m.Cgroups))...)
	return append(found, withKind("directory", directories(p, m))...)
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

// belongs says why a process is the lab's, or nothing.
func ownershipReason(p layout.Paths, proc Process) string {
	for _, marker := range proc.Markers {
		if own := process.Marker(p.Run); marker == own || strings.HasPrefix(marker, own+"/") {
			return "the lab started it (" + marker + ")"
		}
	}
	for _, group := range proc.Cgroups {
		if strings.HasPrefix(group, "/"+Prefix) {
			return "it is in cgroup " + group
		}
	}
	for _, file := range proc.OpenFiles {
		if atOrBelow(p.State, file.Path) || atOrBelow(p.Run, file.Path) {
			return "its " + file.Role + " is " + file.Path
		}
	}
	for _, argument := range proc.Args {
		if _, netns, found := strings.Cut(argument, "/run/netns/"); found && strings.HasPrefix(netns, Prefix) {
			return "it runs with " + argument
		}
	}
	return ""
}

// mountOf says whether a mount is the lab's. A mount on one of its directories itself is of whoever placed it there.
func isLabMount(p layout.Paths, mount Mount) bool {
	for _, dir := range []string{p.State, p.Run, p.Cache} {
		if below(dir, mount.Target) || below(dir, mount.Root) || strings.Contains(mount.Options, dir+"/") {
			return true
		}
	}
	return false
}

func below(dir, path string) bool { return strings.HasPrefix(path, dir+"/") }

// atOrBelow also knows the path of a file that has been removed, as the kernel shows it.
func atOrBelow(dir, path string) bool {
	return below(dir, path) || strings.TrimSuffix(path, " (deleted)") == dir
}

// inSubnet judges a line that begins with an address or a prefix.
func inSubnet(line string) bool {
	prefix, err := netip.ParsePrefix(strings.Fields(line)[0])
	return err == nil && netip.MustParsePrefix(layout.Subnet).Contains(prefix.Addr())
}

func isLabRule(rule string) bool {
	network := strings.TrimSuffix(layout.Subnet, "0/24")
	return strings.Contains(rule, Prefix) || strings.Contains(rule, "k0smotron-lab") || strings.Contains(rule, " "+network)
}

// directories are those of the lab that are still there, but for one that is a mount point of somebody else.
func directories(p layout.Paths, m HostState) []string {
	var found []string
	for _, dir := range []string{p.State, p.Run} {
		isMountPoint := slices.ContainsFunc(m.Mounts, func(mount Mount) bool {
			return mount.Target == dir && mount.SeenBy == ""
		})
		if slices.Contains(m.Files, dir) && !isMountPoint {
			found = append(found, filepath.Clean(dir))
		}
	}
	return found
}
