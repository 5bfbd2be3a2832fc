// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

const (
	// GatewayPort is the port of [Lab.Traefik].
	GatewayPort = "8443"
	// GatewayDomain resolves in the management cluster as the Service "k8s" in the namespace "example".
	GatewayDomain = ".k8s.example"
)

// StartProgram runs a program until [Lab.StopProgram] is called or, unless KEEP is set, until the test ends.
func (l *Lab) StartProgram(t *testing.T, spec process.Spec) {
	t.Helper()
	require.NoError(t, mgmt.Start(t.Context(), l.Paths, spec))
	CleanUp(t, func() { l.StopProgram(t, spec) })
}

// StopProgram stops a program that [Lab.StartProgram] started.
func (l *Lab) StopProgram(t *testing.T, spec process.Spec) {
	t.Helper()
	programs := process.Set{PIDs: l.Paths.Run, Logs: l.Paths.Logs()}
	require.NoError(t, programs.Stop(context.WithoutCancel(t.Context()), spec.Name, time.Second))
}

// ApplyForTest is like [Lab.Apply], but deletes the objects when the test ends, unless KEEP is set.
func (l *Lab) ApplyForTest(t *testing.T, manifests string) {
	t.Helper()
	l.Apply(t, manifests)
	CleanUp(t, func() {
		require.NoError(t, l.kubectlWithInput(context.WithoutCancel(t.Context()), manifests, "delete", "--ignore-not-found"))
	})
}

// Traefik returns a process that runs Traefik on the management cluster's node. It skips the test if Traefik is missing.
func (l *Lab) Traefik(t *testing.T, flags ...string) process.Spec {
	t.Helper()
	binary, err := exec.LookPath("traefik")
	if err != nil {
		t.Skip("skipped: traefik is not in PATH; install Traefik v3.7 from https://github.com/traefik/traefik/releases")
	}
	args := command.InNetns(layout.MgmtNetns, binary, "--global.checknewversion=false", "--log.level=INFO",
		"--entrypoints.websecure.address=:"+GatewayPort)
	return process.Spec{Name: "traefik", Env: []string{"KUBECONFIG=" + l.Paths.Kubeconfig()}, Args: append(args, flags...)}
}

// ServeGatewayDNS resolves the two host names of each cluster, and no others, for the managers, the machines and this
// process. The server listens on [layout.HostIP].
func (l *Lab) ServeGatewayDNS(t *testing.T, clusters ...string) {
	t.Helper()
	var hosts, endpoints []byte
	for _, cluster := range clusters {
		for _, name := range []string{cluster, cluster + "-konnectivity"} {
			hosts = fmt.Appendf(hosts, " %s%s", name, GatewayDomain)
			endpoints = fmt.Appendf(endpoints, "{hostname: %s, addresses: [%s]},", name, layout.MgmtIP)
		}
	}
	l.ApplyForTest(t, fmt.Sprintf(`---
{apiVersion: v1, kind: Namespace, metadata: {name: example}}
---
{apiVersion: v1, kind: Service, metadata: {namespace: example, name: k8s}, spec: {clusterIP: None}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 443}], endpoints: [%s],
 metadata: {namespace: example, name: k8s, labels: {kubernetes.io/service-name: k8s}}}`, endpoints))
	corefile := filepath.Join(t.TempDir(), "Corefile")
	require.NoError(t, layout.Write(corefile,
		fmt.Appendf(nil, "example {\nbind %s\nhosts {\n%s%s\n}\n}\n", layout.HostIP, layout.MgmtIP, hosts), 0o600))
	l.StartProgram(t, process.Spec{
		Name: "gateway-dns", Args: []string{l.Paths.Bin("coredns", layout.CoreDNSVersion, "coredns"), "-conf", corefile},
	})
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, layout.HostIP+":53")
	}
}

// ExportNodeProxyImage writes the image that the node proxy runs to an archive, because the lab has no registry.
func (l *Lab) ExportNodeProxyImage(t *testing.T, archive string) {
	t.Helper()
	name := l.Kubectl(t, "-n", ControlPlaneManager, "get", "deployments", "-o", "jsonpath={..containers[0].image}")
	require.NoError(t, command.Run(t.Context(), "ctr", "--address", l.Paths.ContainerdSocket(), "--namespace=k8s.io",
		"images", "export", archive, name))
}
