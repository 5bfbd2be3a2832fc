// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle/footprint"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/network"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
	"github.com/k0smotron/k0smotron/e2e/lab/step"
)

// Down removes everything except the cache and installed packages, and verifies that nothing remains. It is idempotent
// and also works on a broken or partially created lab.
func (l *Lab) Down(ctx context.Context) error {
	return l.withLock(ctx, func(ctx context.Context) error {
		return l.Printer.Run(ctx,
			step.Step{Name: "stopping processes", Run: l.stopPrograms},
			step.Step{Name: "destroying machines", Run: l.destroyMachines},
			step.Step{Name: "killing pods and orphaned processes", Run: l.killRemaining},
			step.Step{Name: "unmounting", Run: l.unmount},
			step.Step{Name: "removing cgroups", Run: removeCgroups},
			step.Step{Name: "removing the network", Run: l.removeNetwork},
			step.Step{Name: "removing files", Run: l.removeFiles},
			step.Step{Name: "checking for leftovers", Run: l.verifyRemoved},
			step.Step{Name: "listing packages left installed", Run: l.listPackages},
		)
	})
}

func (l *Lab) programs() process.Set { return process.Set{PIDs: l.Paths.Run, Logs: l.Paths.Logs()} }

// stopPrograms stops the kubelet first so that it does not restart containers.
func (l *Lab) stopPrograms(ctx context.Context) (string, error) {
	names, err := l.programs().Names()
	if err != nil {
		return "", err
	}
	slices.SortStableFunc(names, func(a, b string) int { return stopOrder(a) - stopOrder(b) })
	for _, name := range names {
		if err := l.programs().Stop(ctx, name, time.Second); err != nil {
			return "", err
		}
	}
	return strings.Join(names, " "), nil
}

func stopOrder(name string) int {
	if name == mgmt.Kubelet(layout.Paths{}).Name {
		return 0
	}
	return 1
}

// killRemaining kills containerd shims, their containers, and processes whose PID files were lost.
func (l *Lab) killRemaining(ctx context.Context) (string, error) {
	killed, err := process.KillAll(ctx, l.remainingPIDs)
	return fmt.Sprintf("%d processes", len(killed)), err
}

func (l *Lab) remainingPIDs() ([]string, error) {
	groups, err := footprint.Cgroups()
	if err != nil {
		return nil, err
	}
	var pids []string
	for _, group := range footprint.LabOwned(groups) {
		members, err := host.CgroupProcesses(group)
		if err != nil {
			return nil, err
		}
		pids = append(pids, members...)
	}
	shims, err := process.WithArgument("containerd-shim-runc-v2", l.Paths.ContainerdSocket())
	if err != nil {
		return nil, err
	}
	marked, err := process.Marked(l.Paths.Run)
	return slices.Concat(pids, shims, marked), err
}

func (l *Lab) unmount(context.Context) (string, error) {
	if err := host.NewMountNamespace(l.Paths).Remove(); err != nil {
		return "", err
	}
	count := 0
	for _, dir := range []string{l.Paths.State, l.Paths.Run} {
		unmounted, err := host.UnmountBelow(dir)
		if err != nil {
			return "", err
		}
		count += unmounted
	}
	return fmt.Sprintf("%d mounts", count), nil
}

func removeCgroups(context.Context) (string, error) {
	groups, err := footprint.Cgroups()
	if err != nil {
		return "", err
	}
	own := footprint.LabOwned(groups)
	for _, group := range own {
		if err := host.RemoveCgroup(group); err != nil {
			return "", err
		}
	}
	return strings.Join(own, " "), nil
}

// removeNetwork removes all lab devices and network namespaces, including those of machines with no state file.
func (l *Lab) removeNetwork(ctx context.Context) (string, error) {
	devices, err := footprint.NetworkDevices()
	if err != nil {
		return "", err
	}
	for _, device := range footprint.LabOwned(devices) {
		if device == layout.Bridge {
			continue // RemoveBridge deletes the bridge last, with its firewall rules.
		}
		if err := command.Run(ctx, "ip", "link", "delete", device); err != nil {
			return "", err
		}
	}
	namespaces, err := footprint.NetworkNamespaces()
	if err != nil {
		return "", err
	}
	for _, namespace := range footprint.LabOwned(namespaces) {
		if err := command.Run(ctx, "ip", "netns", "delete", namespace); err != nil {
			return "", err
		}
	}
	if err := network.RemoveBridge(ctx); err != nil {
		return "", err
	}
	return layout.Bridge, errors.Join(host.RestoreForwarding(l.Paths), l.restoreSysctls())
}

func (l *Lab) removeFiles(context.Context) (string, error) {
	return l.Paths.State, host.RemoveState(l.Paths)
}

// verifyRemoved waits up to five seconds for all lab resources to disappear. The error lists those that remain.
func (l *Lab) verifyRemoved(ctx context.Context) (string, error) {
	for deadline := l.Clock.Now().Add(5 * time.Second); ; {
		state, err := footprint.Gather(ctx, l.Paths)
		if err != nil {
			return "", err
		}
		leftovers := footprint.Leftovers(l.Paths, state)
		if len(leftovers) == 0 {
			return "none", nil
		}
		if l.Clock.Now().After(deadline) {
			return "", fmt.Errorf("some lab resources were not removed:\n  %s", strings.Join(leftovers, "\n  "))
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
}
