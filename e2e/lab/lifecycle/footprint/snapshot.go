// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"slices"
	"strings"
)

// Snapshot describes the host as sorted lines. It omits processes, which change constantly.
func Snapshot(state HostState) []string {
	var lines []string
	for _, mount := range state.Mounts {
		if mount.SeenBy == "" {
			lines = append(lines, "mount "+mount.String())
		}
	}
	for kind, names := range map[string][]string{
		"device": state.Links, "address": state.Addresses, "route": state.Routes, "netns": state.Namespaces, "rule": state.Rules,
		"cgroup": state.Cgroups, "file": state.Files, "setting": state.Sysctls,
	} {
		lines = append(lines, withKind(kind, names)...)
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// Compare returns the differences between two snapshots, ignoring harmless changes.
func Compare(before, after []string) []string {
	var differences []string
	for _, line := range after {
		if !slices.Contains(before, line) && !isSystemManaged(line) {
			differences = append(differences, "new: "+line)
		}
	}
	for _, line := range before {
		if !slices.Contains(after, line) && !isSystemManaged(line) && !mayDisappear(line) {
			differences = append(differences, "removed: "+line)
		}
	}
	return differences
}

// isSystemManaged reports whether a snapshot line describes a resource that system services or tools manage.
func isSystemManaged(line string) bool {
	if strings.HasPrefix(line, "cgroup ") {
		return slices.ContainsFunc([]string{".slice", ".scope", ".service"}, func(unit string) bool {
			return strings.HasSuffix(line, unit)
		})
	}
	if strings.HasPrefix(line, "file /etc/systemd/system/") && strings.HasSuffix(line, ".wants") {
		return true // Created when a package enables a service.
	}
	if line == "file /run/systemd" {
		return true // Created by the systemd package. The relevant subdirectories are scanned separately.
	}
	return slices.ContainsFunc([]string{
		"mount /run/user/", "mount /run/credentials/", "mount /proc/sys/fs/binfmt_misc", // mounted on demand by systemd
		"file /run/xtables.lock", // never removed by iptables
		"file /run/mount",        // state of mount(8)
	}, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
}

// mayDisappear reports whether the removal of a resource is harmless. This applies to files and to the /run/netns
// mount, which ip(8) leaves behind after the last namespace is deleted.
func mayDisappear(line string) bool {
	return strings.HasPrefix(line, "file ") || strings.HasPrefix(line, "mount /run/netns ")
}

// MarkedProcesses describes the processes that have marker in their environment, except the current process and its
// ancestors.
func MarkedProcesses(state HostState, marker string) []string {
	var found []string
	for _, proc := range state.Processes {
		if !proc.SelfOrAncestor && slices.Contains(proc.Markers, marker) {
			found = append(found, "running: "+proc.String())
		}
	}
	return found
}
