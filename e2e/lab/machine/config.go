// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"net/netip"
	"path/filepath"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Config contains the settings shared by all machines.
type Config struct {
	// State is the directory with one subdirectory per machine.
	State string
	// Run is the directory for PID files and mount points.
	Run string
	// Logs is the directory for console logs. A log is retained after its machine is destroyed.
	Logs string
	// Rootfs is the shared root file system.
	Rootfs string
	// Programs are mounted read-only into every machine.
	Programs []Program
	// Mounts maps paths in the machine to host directories that are mounted there read-only.
	Mounts map[string]string
	// Images are archives of container images that k0s imports from its data directory.
	Images []string
	// Nameservers are written to resolv.conf. CoreDNS requires at least one.
	Nameservers []string
	// Pool provides the machine addresses and pod subnets.
	Pool Pool
}

// Program is a host file, Source, that is mounted at Path in a machine.
type Program struct {
	Source, Path string
}

// DefaultPool returns the addresses 10.211.0.20 to 10.211.0.99. Machine 10.211.0.N has the pod subnet 10.244.N.0/24.
func DefaultPool() Pool {
	return Pool{
		First: netip.MustParseAddr("10.211.0.20"),
		Last:  netip.MustParseAddr("10.211.0.99"),
		Pods:  netip.MustParsePrefix("10.244.0.0/16"),
	}
}

// DefaultConfig returns a Config for the lab's directories. The caller must set Rootfs, Programs and Images.
func DefaultConfig(paths layout.Paths) Config {
	return Config{
		State:       filepath.Join(paths.State, "machines"),
		Run:         filepath.Join(paths.Run, "machines"),
		Logs:        filepath.Join(paths.Logs(), "machines"),
		Nameservers: []string{layout.HostIP},
		Pool:        DefaultPool(),
	}
}
