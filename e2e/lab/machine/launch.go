// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/network"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

//go:embed launch.sh
var launchScript []byte

// netnsPrefix is the name prefix of the machines' network namespaces.
const netnsPrefix = "k0slab-"

// etcdDir is the tmpfs subdirectory for the etcd data of a control plane machine.
const etcdDir = "etcd"

// Netns returns the name of a machine's network namespace.
func Netns(name string) string { return netnsPrefix + name }

// attachment returns the machine's connection to the lab bridge. The veth name is derived from the address, because
// device names are limited to 15 characters.
func attachment(r record) network.Attachment {
	return network.Attachment{
		Netns:   Netns(r.Name),
		Veth:    fmt.Sprintf("%sm%d", netnsPrefix, lastOctet(r.Address)),
		Address: r.Address.String(),
	}
}

// launch boots a stopped machine.
func (h *Host) launch(ctx context.Context, r record) error {
	// Recreate the network namespace, because firewall rules and bridges must not survive a reboot.
	if err := disconnect(ctx, r); err != nil {
		return err
	}
	if err := h.connect(ctx, r); err != nil {
		return err
	}
	if r.ControlPlane {
		if err := host.EnsureTmpfs(h.path(r.Name, etcdDir)); err != nil {
			return err
		}
	}
	groups, err := cgroupsOf(r.Name)
	if err != nil {
		return err
	}
	if err := groups.create(); err != nil {
		return err
	}
	spec, err := h.launchSpec(r, groups)
	if err != nil {
		return err
	}
	if _, err := h.processes.Ensure(ctx, spec); err != nil {
		return fmt.Errorf("booting machine: %w", err)
	}
	return nil
}

func (h *Host) launchSpec(r record, groups cgroups) (process.Spec, error) {
	script := filepath.Join(h.config.Run, "launch.sh")
	mountPoint := filepath.Join(h.config.Run, r.Name)
	if err := os.MkdirAll(mountPoint, 0o755); err != nil {
		return process.Spec{}, fmt.Errorf("creating the mount point: %w", err)
	}
	if err := os.WriteFile(script, launchScript, 0o755); err != nil {
		return process.Spec{}, fmt.Errorf("writing the launch script: %w", err)
	}
	return process.Spec{
		Name: r.Name,
		Args: append([]string{"sh", script}, nspawnArguments(h.config, r)...),
		Env: []string{
			"LOWER=" + h.config.Rootfs,
			"UPPER=" + h.path(r.Name, "upper"),
			"WORK=" + h.path(r.Name, "work"),
			"ROOT=" + mountPoint,
			"ENTER=" + strings.Join(groups.procs(), " "),
			"HIERARCHIES=" + groups.lines(),
			// CNI plugins need to write network sysctls. Other sysctls are host-wide and remain read-only.
			"SYSTEMD_NSPAWN_API_VFS_WRITABLE=network",
		},
	}, nil
}

// nspawnArguments returns arguments that make the container resemble a VM: all capabilities, an init system and no host
// integration.
func nspawnArguments(config Config, r record) []string {
	arguments := []string{
		"--machine=" + r.Name,
		"--boot",
		"--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--timezone=off",
		"--console=read-only",
		"--capability=all",
		"--system-call-filter=@keyring bpf",
		"--kill-signal=SIGRTMIN+4", // Power off when systemd-nspawn receives SIGTERM.
		"--network-namespace-path=/run/netns/" + attachment(r).Netns,
		"--bind=" + filepath.Join(config.State, r.Name, "k0s") + ":/var/lib/k0s",
	}
	if r.ControlPlane {
		arguments = append(arguments, "--bind="+filepath.Join(config.State, r.Name, etcdDir)+":/var/lib/k0s/etcd")
	}
	for _, program := range config.Programs {
		arguments = append(arguments, "--bind-ro="+program.Source+":"+program.Path)
	}
	for _, path := range slices.Sorted(maps.Keys(config.Mounts)) {
		arguments = append(arguments, "--bind-ro="+config.Mounts[path]+":"+path)
	}
	return arguments
}

// connect attaches the machine to the lab bridge and adds routes to the pod subnets of all other machines.
func (h *Host) connect(ctx context.Context, r record) error {
	s := attachment(r)
	if r.IsolatedAddress.IsValid() {
		// A bridge without ports. It is created before eth0 to get the lower interface index.
		if err := command.Run(ctx, "sh", "-ec", `
			ip netns add "$1"
			ip -netns "$1" link add isolated0 up type bridge
			ip -netns "$1" address add "$2/24" dev isolated0`, "isolate", s.Netns, r.IsolatedAddress.String()); err != nil {
			return fmt.Errorf("adding the isolated interface: %w", err)
		}
	}
	if err := network.Ensure(ctx, s); err != nil {
		return fmt.Errorf("connecting the machine: %w", err)
	}
	routes := strings.Join(h.config.Pool.routes(r.Address), "\n") + "\n"
	ip := command.InNetns(s.Netns, "ip", "-batch", "-")
	if err := command.RunWithStdin(ctx, strings.NewReader(routes), ip[0], ip[1:]...); err != nil {
		return fmt.Errorf("routing to other machines' pods: %w", err)
	}
	return nil
}

func disconnect(ctx context.Context, r record) error {
	if err := network.Remove(ctx, attachment(r)); err != nil {
		return fmt.Errorf("disconnecting the machine: %w", err)
	}
	return nil
}

// cleanUp removes the network namespace, cgroups and mount point of a stopped machine.
func (h *Host) cleanUp(ctx context.Context, r record) error {
	if err := disconnect(ctx, r); err != nil {
		return err
	}
	groups, err := cgroupsOf(r.Name)
	if err != nil {
		return err
	}
	if err := groups.remove(); err != nil {
		return err
	}
	err = os.Remove(filepath.Join(h.config.Run, r.Name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing a mount point: %w", err)
	}
	return nil
}
