// SPDX-License-Identifier: Apache-2.0

// Package docker runs a Docker engine in the lab and builds the images that Cluster API's Docker provider (CAPD) needs.
// The engine has its own network namespace, socket and data directory, so it does not affect a Docker engine on the host.
package docker

import (
	"context"
	_ "embed"
	"os"
	"path/filepath"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/network"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

const (
	// Package is the Debian package that provides the engine and its client.
	Package = "docker.io"
	client  = "/usr/bin/docker"
	daemon  = "dockerd"
	// networkName is hard-coded in CAPD.
	networkName = "kind"
)

//go:embed runc.sh
var runcWrapper []byte

// Socket returns the path of the engine's API socket.
func Socket(p layout.Paths) string { return filepath.Join(p.Run, "docker-api", "docker.sock") }

func dataDir(p layout.Paths) string { return filepath.Join(p.State, "docker") }

func providerMarker(p layout.Paths) string { return filepath.Join(p.State, "docker-provider") }

// EnableProvider records that the lab includes CAPD. A scenario can also start the engine only to build images.
func EnableProvider(p layout.Paths) error { return layout.Write(providerMarker(p), nil, 0o644) }

// ProviderEnabled reports whether EnableProvider has been called since the lab was created.
func ProviderEnabled(p layout.Paths) bool {
	_, err := os.Stat(providerMarker(p))
	return err == nil
}

// Start starts the engine on the lab's containerd and creates the container network. It is idempotent.
func Start(ctx context.Context, p layout.Paths) error {
	if err := network.EnsureDocker(ctx); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(Socket(p)), 0o700); err != nil {
		return err
	}
	wrapper, config := filepath.Join(p.Config(), "runc"), filepath.Join(p.Config(), "docker.json")
	if err := layout.Write(wrapper, runcWrapper, 0o755); err != nil {
		return err
	}
	// An empty configuration file keeps the engine from reading the host's.
	if err := layout.Write(config, []byte("{}"), 0o644); err != nil {
		return err
	}
	err := mgmt.Start(ctx, p, process.Spec{Name: daemon, Args: command.InNetns(layout.DockerNetns,
		"nsenter", "--mount="+p.MountNamespace(), "--", daemon,
		"--config-file="+config,
		"--host=unix://"+Socket(p),
		"--data-root="+dataDir(p),
		"--exec-root="+filepath.Join(p.Run, "docker"),
		"--pidfile="+filepath.Join(p.Run, "docker", "pid"),
		"--containerd="+p.ContainerdSocket(),
		"--add-runtime=lab="+wrapper, "--default-runtime=lab",
		"--exec-opt=native.cgroupdriver=cgroupfs", "--cgroup-parent=/"+layout.DockerNetns,
		"--bridge=none", "--iptables=false",
	)})
	if err != nil {
		return err
	}
	if err := mgmt.Wait(ctx, p, daemon, func() error { return run(ctx, p, "version") }); err != nil {
		return err
	}
	if run(ctx, p, "network", "inspect", networkName) == nil {
		return nil
	}
	return run(ctx, p, "network", "create", "--subnet="+layout.DockerSubnet, networkName)
}

func run(ctx context.Context, p layout.Paths, args ...string) error {
	return command.Run(ctx, client, append([]string{"--host=unix://" + Socket(p)}, args...)...)
}
