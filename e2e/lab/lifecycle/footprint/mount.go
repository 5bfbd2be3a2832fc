// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"fmt"
	"os"
	"strings"
)

// mounts returns the mounts in the current mount namespace and in the namespaces of procs.
func mounts(procs []Process) ([]Mount, error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("reading mounts: %w", err)
	}
	own, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return nil, fmt.Errorf("reading mount namespace: %w", err)
	}
	all, seen := parseMounts(string(table), ""), map[string]bool{own: true}
	for _, proc := range procs {
		// These reads fail if the process has exited or belongs to another user.
		namespace, err := os.Readlink("/proc/" + proc.PID + "/ns/mnt")
		if err != nil || seen[namespace] {
			continue
		}
		table, err := os.ReadFile("/proc/" + proc.PID + "/mountinfo")
		if err != nil || len(table) == 0 {
			continue
		}
		seen[namespace] = true
		all = append(all, parseMounts(string(table), proc.String())...)
	}
	return all, nil
}

// parseMounts parses mountinfo. The fields are ID, parent, device, root, target, options, optional fields, "-", type,
// source and superblock options. Whitespace is escaped in octal.
func parseMounts(table, seenBy string) []Mount {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	var found []Mount
	for line := range strings.Lines(table) {
		before, after, _ := strings.Cut(line, " - ")
		point, system := strings.Fields(before), strings.Fields(after)
		if len(point) < 5 || len(system) < 3 {
			continue
		}
		found = append(found, Mount{
			Target: unescape.Replace(point[4]), Root: unescape.Replace(point[3]),
			Type: system[0], Options: unescape.Replace(system[2]), SeenBy: seenBy,
		})
	}
	return found
}
