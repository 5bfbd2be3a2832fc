// SPDX-License-Identifier: Apache-2.0

// Package balancer implements TCP load balancers for control planes on machines. Each load balancer has a dedicated
// address on the lab network and forwards connections to healthy machines.
//
//	client ─▶ netns k0slab-lb 10.211.0.150:6443 ─▶ machine agent (host) ─▶ 10.211.0.20:6443, 10.211.0.21:6443 …
//
// Backends are checked with a TCP connection every second. When a backend fails its checks, its connections are closed,
// because a machine that has lost power cannot close them. Load balancers are stored in files and survive a restart of
// the machine agent.
package balancer
