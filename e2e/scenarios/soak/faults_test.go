// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/soak"
)

// reserved contains the names of the machines with a power or network fault. A reboot would revert a partition.
var reserved sync.Map

// reserve selects a running machine without another power or network fault, and waits for one if necessary.
func reserve(t *testing.T, fault soak.Fault, candidates func(*testing.T) []string) (name string) {
	framework.Eventually(t, recoveryTimeout, func() error {
		names := candidates(t)
		for i := range names {
			name = names[(fault.Target+i)%len(names)]
			if state, err := lab.Agent.Get(t.Context(), name); err != nil || !state.Running {
				continue
			}
			if _, taken := reserved.LoadOrStore(name, true); !taken {
				return nil
			}
		}
		return fmt.Errorf("none of %v is running without a fault", names)
	})
	t.Cleanup(func() { reserved.Delete(name) })
	logf(t, "%s of %s for %s", fault.Kind, name, fault.Duration)
	return name
}

// requireUnlessDeleted accepts an error only if the machine is being deleted, as in a rollout or remediation.
func requireUnlessDeleted(t *testing.T, name string, err error) {
	t.Helper()
	framework.Eventually(t, time.Minute, func() error {
		if _, missing := lab.Agent.Get(t.Context(), name); errors.Is(missing, machine.ErrNotFound) {
			return nil
		}
		return err
	})
}

func inNetns(t *testing.T, name string, args ...string) {
	args = command.InNetns(machine.Netns(name), args...)
	requireUnlessDeleted(t, name, command.Run(t.Context(), args[0], args[1:]...))
}

// whilePoweredOff takes the link down first, because the host's kernel would otherwise close connections cleanly.
func whilePoweredOff(t *testing.T, name string, do func()) {
	inNetns(t, name, "ip", "link", "set", "eth0", "down")
	requireUnlessDeleted(t, name, lab.Agent.PowerCut(t.Context(), name))
	defer func() { requireUnlessDeleted(t, name, lab.Agent.Start(t.Context(), name)) }()
	do()
}

// disruptMachine injects a power cut, a partition or an isolation.
func disruptMachine(t *testing.T, fault soak.Fault, candidates func(*testing.T) []string) {
	name := reserve(t, fault, candidates)
	switch fault.Kind {
	case soak.PowerCut:
		whilePoweredOff(t, name, func() { time.Sleep(fault.Duration) })
	case soak.Isolation:
		dropTraffic(t, name, "0.0.0.0/0", fault.Duration)
	case soak.Partition:
		states, err := lab.Agent.List(t.Context())
		require.NoError(t, err)
		var networks []string
		peers, pool := candidates(t), machine.DefaultConfig(lab.Paths).Pool
		for _, peer := range states {
			if peer.Name != name && slices.Contains(peers, peer.Name) {
				networks = append(networks, peer.Address.String(), pool.PodSubnet(peer.Address).String())
			}
		}
		dropTraffic(t, name, strings.Join(networks, ","), fault.Duration)
	default:
		t.Fatalf("unknown fault %s", fault.Kind)
	}
}

func dropTraffic(t *testing.T, name, networks string, duration time.Duration) {
	rules := func(change string) {
		inNetns(t, name, "iptables", "-w", "-t", "mangle", change, "PREROUTING", "-i", "eth0", "-s", networks, "-j", "DROP")
		inNetns(t, name, "iptables", "-w", "-t", "mangle", change, "POSTROUTING", "-o", "eth0", "-d", networks, "-j", "DROP")
	}
	rules("--insert")
	time.Sleep(duration)
	rules("--delete")
}

// diskOf returns the host directory that contains a machine's /var/lib/k0s as k0s, and a controller's etcd data as etcd.
func diskOf(name string) string { return filepath.Join(machine.DefaultConfig(lab.Paths).State, name) }

// erase deletes the content of a volume, which must not be empty.
func erase(dir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) == 0 {
		return fmt.Errorf("%s contains no data", dir)
	}
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	return err
}

// byName selects a Node. Unlike a name, a selector is accepted after the Node has been deleted.
func byName(node string) string { return "--selector=kubernetes.io/hostname=" + node }

func (k kubectl) drain(ctx context.Context, node string, timeout time.Duration) error {
	_, err := k.run(
		ctx,
		"drain",
		byName(node),
		"--ignore-daemonsets",
		"--delete-emptydir-data",
		"--timeout="+timeout.String(),
	)
	return err
}

// drainTemporarily does not require the drain to complete, because other faults can exhaust the disruption budgets.
func (k kubectl) drainTemporarily(t *testing.T, fault soak.Fault, nodes []string) {
	require.NotEmpty(t, nodes)
	node := nodes[fault.Target%len(nodes)]
	k.retry(t, "cordon", byName(node))
	defer k.retry(t, "uncordon", byName(node))
	end := time.Now().Add(fault.Duration)
	logf(t, "Drain of %s for %s, completed: %t", node, fault.Duration, k.drain(t.Context(), node, fault.Duration) == nil)
	time.Sleep(time.Until(end))
}
