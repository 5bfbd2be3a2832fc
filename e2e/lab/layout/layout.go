// SPDX-License-Identifier: Apache-2.0

// Package layout defines the addresses, devices, directories and files that the lab uses on its host. The lab owns only
// these resources and the contents of its State, Run and Cache directories.
package layout

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
)

// The lab network is a single Ethernet segment on Bridge.
const (
	Bridge    = "k0slab0"
	Subnet    = "10.211.0.0/24"
	HostIP    = "10.211.0.1"
	PrefixLen = 24

	// MgmtNetns is the network namespace of the management cluster.
	MgmtNetns = "k0slab-mgmt"
	MgmtIP    = "10.211.0.2"
	// MgmtVeth is the host end of the veth pair that connects MgmtNetns to Bridge.
	MgmtVeth = "k0slab-m"

	PodCIDR     = "10.212.0.0/16"
	ServiceCIDR = "10.213.0.0/16"
	// APIServiceIP is the ClusterIP of Service default/kubernetes.
	APIServiceIP  = "10.213.0.1"
	DNSServiceIP  = "10.213.0.10"
	ClusterDomain = "cluster.local"

	// DockerNetns is the network namespace of the Docker engine. It has the address DockerIP on Bridge and routes
	// DockerSubnet, the network of the containers.
	DockerNetns  = "k0slab-docker"
	DockerIP     = "10.211.0.9"
	DockerSubnet = "10.219.0.0/24"

	// LoadBalancerFirst and LoadBalancerLast are the inclusive address range for LoadBalancer Services.
	LoadBalancerFirst = "10.211.0.200"
	LoadBalancerLast  = "10.211.0.249"

	// BalancerNetns is the network namespace of the control plane load balancers, which avoids port conflicts with the
	// host. BalancerVeth is the host end of the veth pair that connects it to Bridge.
	BalancerNetns = "k0slab-lb"
	BalancerVeth  = "k0slab-lb"
	BalancerIP    = "10.211.0.3"
	// BalancerFirst and BalancerLast are the inclusive address range for control plane load balancers.
	BalancerFirst = "10.211.0.150"
	BalancerLast  = "10.211.0.169"
)

// Management cluster settings.
const (
	NodeName     = "k0slab-mgmt"
	APIServerURL = "https://" + MgmtIP + ":6443"
	// CgroupRoot is the parent cgroup of the management cluster's pods in each hierarchy.
	CgroupRoot = "/k0slab-mgmt"
)

// Component versions. They are part of the paths that Paths.Bin returns.
const (
	KubernetesVersion  = "v1.36.3"
	EtcdVersion        = "v3.6.14"
	CoreDNSVersion     = "v1.15.0"
	CertManagerVersion = "v1.21.2"
	KindVersion        = "v0.33.0"
	ClusterAPIVersion  = "v1.14.2"
)

// Paths are the directories of one lab.
type Paths struct {
	// State contains data that survives a reboot: etcd, images, volumes, credentials and logs.
	State string
	// Run contains PID files and sockets.
	Run string
	// Cache contains build results. `lab down` does not remove it.
	Cache string
	// Repo is the root of the source tree.
	Repo string
	// SecondKubeconfig, if set, selects a second management cluster instead of the lab's default cluster.
	SecondKubeconfig string
}

// CacheDir returns ${XDG_CACHE_HOME:-$HOME/.cache}/k0smotron. Unlike os.UserCacheDir, it matches the scripts on macOS.
func CacheDir() (string, error) {
	if dir := os.Getenv("XDG_CACHE_HOME"); dir != "" {
		return filepath.Abs(filepath.Join(dir, "k0smotron"))
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("finding the cache directory: %w", err)
	}
	return filepath.Join(home, ".cache", "k0smotron"), nil
}

// Default returns the standard paths. repo is the root of the source tree.
func Default(repo string) (Paths, error) {
	cache, err := CacheDir()
	if err != nil {
		return Paths{}, err
	}
	return Paths{
		State: "/var/lib/k0smotron-lab",
		Run:   "/run/k0smotron-lab",
		Cache: cache,
		Repo:  repo,
	}, nil
}

// Kubeconfig returns the path of the management cluster's admin kubeconfig.
func (p Paths) Kubeconfig() string {
	return cmp.Or(p.SecondKubeconfig, filepath.Join(p.State, "kubeconfig"))
}

// Logs returns the directory with one log file per process.
func (p Paths) Logs() string { return filepath.Join(p.State, "logs") }

// AuditLog returns the path of the management cluster's audit log, which records every request at Metadata level.
func (p Paths) AuditLog() string { return filepath.Join(p.State, "audit.log") }

// PKI returns the directory with the management cluster's keys and certificates.
func (p Paths) PKI() string { return filepath.Join(p.State, "pki") }

// Config returns the directory with the rendered configuration files.
func (p Paths) Config() string { return filepath.Join(p.State, "config") }

// Volumes returns the parent directory of provisioned PersistentVolumes.
func (p Paths) Volumes() string { return filepath.Join(p.State, "volumes") }

// Balancers returns the state directory of the control plane load balancers.
func (p Paths) Balancers() string { return filepath.Join(p.State, "balancers") }

// ContainerdSocket returns the socket path of the lab's containerd.
func (p Paths) ContainerdSocket() string {
	return filepath.Join(p.Run, "containerd", "containerd.sock")
}

// MountNamespace returns the file that pins the mount namespace of containerd and the kubelet.
func (p Paths) MountNamespace() string { return filepath.Join(p.Run, "namespace", "mnt") }

// ClusterctlConfig returns the path to pass to `clusterctl --config`.
func (p Paths) ClusterctlConfig() string { return filepath.Join(p.State, "clusterctl.yaml") }

// Repository returns the directory of the local clusterctl repository.
func (p Paths) Repository() string { return filepath.Join(p.State, "repository") }

// Images returns the cache directory for image archives.
func (p Paths) Images() string { return filepath.Join(p.Cache, "images") }

// Programs returns the cache directory for binaries.
func (p Paths) Programs() string { return filepath.Join(p.Cache, "bin") }

// Bin returns the path of a cached binary. family is the name of its module directory in e2e/lab/binaries.
func (p Paths) Bin(family, version, program string) string {
	return filepath.Join(p.Programs(), family+"-"+version, program)
}

// Kubernetes returns the path of a cached Kubernetes binary.
func (p Paths) Kubernetes(program string) string {
	return p.Bin("kubernetes", KubernetesVersion, program)
}

// ClientPath returns the directories of kubectl and clusterctl in the format of PATH.
func (p Paths) ClientPath() string {
	return filepath.Dir(p.Kubernetes("kubectl")) + ":" + filepath.Dir(p.Bin("capi", ClusterAPIVersion, "clusterctl"))
}

// Arch returns the host's GOARCH.
func Arch() string { return runtime.GOARCH }
