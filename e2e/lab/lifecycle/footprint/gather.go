// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Gather reads the state of the host. The result is complete only when running as root.
func Gather(ctx context.Context, p layout.Paths) (HostState, error) {
	var state HostState
	for _, read := range []func() error{
		func() (err error) { state.Processes, err = processes(); return err },
		func() (err error) { state.Mounts, err = mounts(state.Processes); return err },
		func() error { return readNetwork(p, &state) },
		func() (err error) { state.Namespaces, err = NetworkNamespaces(); return err },
		func() (err error) { state.Rules, err = rules(ctx); return err },
		func() (err error) { state.Cgroups, err = Cgroups(); return err },
		func() (err error) { state.Files, err = files(p, scanDirs()); return err },
		func() (err error) { state.Sysctls, err = sysctls(); return err },
	} {
		if err := read(); err != nil {
			return HostState{}, err
		}
	}
	return state, nil
}

func readNetwork(p layout.Paths, state *HostState) error {
	hostInfo, err := host.Gather(p)
	if err != nil {
		return err
	}
	for device, addresses := range hostInfo.Links {
		state.Links = append(state.Links, device)
		for _, address := range addresses {
			state.Addresses = append(state.Addresses, fmt.Sprintf("%s on %s", address, device))
		}
	}
	for _, route := range hostInfo.Routes {
		state.Routes = append(state.Routes, fmt.Sprintf("%s on %s", route.To, route.Device))
	}
	return nil
}

// NetworkDevices returns the names of the host's network devices.
func NetworkDevices() ([]string, error) { return names("/sys/class/net") }

// NetworkNamespaces returns the named network namespaces.
func NetworkNamespaces() ([]string, error) { return names("/run/netns") }

// Cgroups returns the names of the top-level cgroups in all hierarchies.
func Cgroups() ([]string, error) {
	const mount = "/sys/fs/cgroup"
	roots := []string{mount}
	// cgroup v1 has a directory per hierarchy.
	if _, err := os.Stat(filepath.Join(mount, "cgroup.controllers")); err != nil {
		hierarchies, err := names(mount)
		if err != nil {
			return nil, err
		}
		roots = nil
		for _, hierarchy := range hierarchies {
			roots = append(roots, filepath.Join(mount, hierarchy))
		}
	}
	var groups []string
	for _, root := range roots {
		entries, err := os.ReadDir(root)
		if err != nil {
			return nil, fmt.Errorf("listing cgroups: %w", err)
		}
		for _, entry := range entries {
			if entry.IsDir() {
				groups = append(groups, entry.Name())
			}
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups), nil
}

func names(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("listing %s: %w", dir, err)
	}
	found := make([]string, 0, len(entries))
	for _, entry := range entries {
		found = append(found, entry.Name())
	}
	return found, nil
}

// rules returns the iptables rules, or nil if iptables is not installed.
func rules(ctx context.Context) ([]string, error) {
	const tool = "iptables-save"
	if !hasTool(tool) {
		return nil, nil
	}
	saved, err := command.Output(ctx, tool)
	if err != nil {
		return nil, err
	}
	return parseRules(saved), nil
}

func hasTool(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}

// parseRules returns the rules and user-defined chains. It ignores built-in chains, which remain once a table has been
// used.
func parseRules(saved string) []string {
	var found []string
	table := ""
	for line := range strings.Lines(saved) {
		line = strings.TrimSpace(line)
		name, isTable := strings.CutPrefix(line, "*")
		chain, isChain := strings.CutPrefix(line, ":")
		switch {
		case isTable:
			table = name
		case isChain && strings.Contains(chain, " - "):
			found = append(found, table+" "+strings.Fields(line)[0])
		case strings.HasPrefix(line, "-A "):
			found = append(found, table+" "+line)
		}
	}
	return found
}

// labSysctls returns the sysctls that the lab or its kubelet changes.
func labSysctls() []string {
	return append([]string{"net/ipv4/ip_forward"}, KubeletSysctls()...)
}

// KubeletSysctls returns the sysctls that the kubelet sets at startup, as paths relative to /proc/sys.
func KubeletSysctls() []string {
	return []string{
		"kernel/keys/root_maxbytes", "kernel/keys/root_maxkeys", "kernel/panic", "kernel/panic_on_oops",
		"vm/overcommit_memory", "vm/panic_on_oom",
	}
}

func sysctls() ([]string, error) {
	var lines []string
	for _, parameter := range labSysctls() {
		content, err := os.ReadFile(filepath.Join("/proc/sys", parameter))
		if errors.Is(err, os.ErrNotExist) {
			continue // Not supported by this kernel.
		}
		if err != nil {
			return nil, fmt.Errorf("reading kernel parameter: %w", err)
		}
		lines = append(lines, parameter+" = "+strings.TrimSpace(string(content)))
	}
	return lines, nil
}
