// SPDX-License-Identifier: Apache-2.0

// Package footprint inspects the host for leaked resources.
//
// Leftovers finds lab resources by their names and paths. Snapshot and Compare detect changes to the host regardless of
// their cause.
package footprint

import (
	"slices"
	"strings"
)

// Prefix is the name prefix of the lab's network devices, network namespaces and cgroups.
const Prefix = "k0slab"

// HostState lists the resources that exist on the host.
type HostState struct {
	Processes []Process
	// Mounts covers every mount namespace that contains a process.
	Mounts []Mount
	// Links are network device names. Addresses and Routes have the form "<CIDR> on <device>".
	Links, Addresses, Routes []string
	// Namespaces are the named network namespaces.
	Namespaces []string
	// Rules are iptables rules in iptables-save format, prefixed with the table name.
	Rules []string
	// Cgroups are the top-level cgroups of all hierarchies.
	Cgroups []string
	// Files are the paths found in scanDirs.
	Files []string
	// Sysctls have the form "<name> = <value>".
	Sysctls []string
}

// Process is a running process.
type Process struct {
	PID  string
	Args []string
	// Markers are the environment variables that identify the lab or CI run that started the process.
	Markers []string
	// OpenFiles are the executable, working directory, root directory, stdout and stderr.
	OpenFiles []OpenFile
	// Cgroups has one entry per hierarchy.
	Cgroups []string
	// SelfOrAncestor is true for the current process and its ancestors, which are never reported as leftovers.
	SelfOrAncestor bool
}

// OpenFile is a path that a process uses. Role describes the use, such as "working directory".
type OpenFile struct{ Role, Path string }

// String returns the PID and the truncated command line.
func (p Process) String() string {
	line := strings.Join(p.Args, " ")
	if runes := []rune(line); len(runes) > 100 {
		line = string(runes[:100]) + "…"
	}
	return "process " + p.PID + " (" + line + ")"
}

// Mount is a mount point.
type Mount struct {
	Target, Type string
	// Root is the path within the file system that is mounted. Options are the superblock options.
	Root, Options string
	// SeenBy describes a process in the mount's namespace. It is empty for the current namespace.
	SeenBy string
}

// String returns a one-line description of the mount.
func (m Mount) String() string {
	if m.SeenBy == "" {
		return m.Target + " " + m.Type
	}
	return m.Target + " " + m.Type + ", seen by " + m.SeenBy
}

// LabOwned returns the names that start with Prefix.
func LabOwned(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, Prefix) })
}
