// SPDX-License-Identifier: Apache-2.0

package command

// InNetns prefixes a command so that it runs in a network namespace. It uses nsenter because `ip netns exec` remounts
// /sys, which hides the cgroup mounts.
func InNetns(netns string, args ...string) []string {
	return append([]string{"nsenter", "--net=/run/netns/" + netns, "--"}, args...)
}
