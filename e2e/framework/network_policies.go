// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

// EnforceNetworkPolicies runs kube-router's NetworkPolicy controller on the management cluster's node until the test ends.
func (l *Lab) EnforceNetworkPolicies(t *testing.T) {
	t.Helper()
	const name = "kube-router"
	ctx := context.WithoutCancel(t.Context())
	_, err := l.InstallPackages(ctx, []string{"ipset"})
	require.NoError(t, err)
	dir, err := command.Output(ctx, filepath.Join(l.Paths.Repo, ".github", "tools", "build"), "binaries", "kuberouter")
	require.NoError(t, err)
	t.Cleanup(
		func() { // The timeout leaves time to remove the rules, which would block later pods with the same addresses.
			require.NoError(t, process.Set{PIDs: l.Paths.Run, Logs: l.Paths.Logs()}.Stop(ctx, name, 2*time.Minute))
		},
	)
	require.NoError(t, mgmt.Start(ctx, l.Paths, process.Spec{Name: name, Args: command.InNetns(layout.MgmtNetns,
		filepath.Join(strings.TrimSpace(dir), name), "--kubeconfig="+l.Paths.Kubeconfig(),
		"--hostname-override="+layout.NodeName, "--service-cluster-ip-range="+layout.ServiceCIDR)}))
}

// PodNetwork is the network namespace of a pod in the management cluster.
type PodNetwork struct {
	// IP is the pod's address.
	IP   string
	path string
}

// PodNetwork returns the network of the newest pod that matches a label selector.
func (l *Lab) PodNetwork(t *testing.T, namespace, selector string) PodNetwork {
	t.Helper()
	uid, ip, _ := strings.Cut(l.Kubectl(t, "-n", namespace, "get", "pods", "-l", selector,
		"--sort-by=.metadata.creationTimestamp", "-o", "jsonpath={.items[-1].metadata.uid} {.items[-1].status.podIP}"), " ")
	files, err := filepath.Glob("/proc/[0-9]*/cgroup")
	require.NoError(t, err)
	for _, file := range files {
		if cgroups, err := os.ReadFile(file); err == nil && strings.Contains(string(cgroups), uid) {
			return PodNetwork{IP: ip, path: filepath.Join(filepath.Dir(file), "ns", "net")}
		}
	}
	require.FailNow(t, "no process found for the pod", selector)
	return PodNetwork{}
}

// Dial opens a TCP connection from the pod to host:port and closes it.
func (p PodNetwork) Dial(ctx context.Context, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	return command.Run(
		ctx,
		"nsenter",
		"--net="+p.path,
		"timeout",
		"5",
		"bash",
		"-c",
		`exec 3<>"/dev/tcp/$0/$1"`,
		host,
		port,
	)
}
