// SPDX-License-Identifier: Apache-2.0

// Package machine runs the lab's machines. They are systemd-nspawn containers that boot Debian and run cloud-init with
// the given user data, like cloud instances.
//
//	                 host                                    machine
//	rootfs (shared, read only) ─┐
//	<state>/<name>/upper ───────┴─ overlay ────────────────▶ /
//	<state>/<name>/upper/var/lib/cloud/seed/nocloud ───────▶ cloud-init, on the first boot
//	<state>/<name>/k0s (plain directory) ──────────────────▶ /var/lib/k0s, which contains containerd's overlays
//	<state>/<name>/etcd (tmpfs) ───────────────────────────▶ /var/lib/k0s/etcd, on control plane machines only
//	netns k0slab-<name> on the lab's bridge ───────────────▶ eth0
//	cgroup k0slab-machines/<name> ─────────────────────────▶ root cgroup
//
// The overlay and cgroup mounts are in the machine's mount namespace, so the kernel removes them even if the machine is
// killed. A machine outlives the process that started it, and its state is stored in files.
package machine
