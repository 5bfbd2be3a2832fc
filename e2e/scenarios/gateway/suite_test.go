// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package gateway contains the end-to-end scenario for hosted control planes behind Traefik.
package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

const (
	gatewayAPI  = "sigs.k8s.io/gateway-api@v1.6.3"
	gatewayPort = "8443"
	// domain resolves in the management cluster as the Service "k8s" in the namespace "example".
	domain = ".k8s.example"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster"))
}

// start runs a program until stop is called or, unless KEEP is set, until the test ends.
func start(t *testing.T, spec process.Spec) {
	require.NoError(t, mgmt.Start(t.Context(), lab.Paths, spec))
	cleanUp(t, func() { stop(t, spec) })
}

func stop(t *testing.T, spec process.Spec) {
	programs := process.Set{PIDs: lab.Paths.Run, Logs: lab.Paths.Logs()}
	require.NoError(t, programs.Stop(context.WithoutCancel(t.Context()), spec.Name, time.Second))
}

func cleanUp(t *testing.T, undo func()) {
	if !framework.KeepClusters() {
		t.Cleanup(undo)
	}
}

func apply(t *testing.T, path string) {
	lab.Kubectl(t, "--namespace=", "apply", "--server-side", "-f", path)
	cleanUp(t, func() { lab.Kubectl(t, "--namespace=", "delete", "--ignore-not-found", "-f", path) })
}

// traefikSpec runs Traefik on the management cluster's node.
func traefikSpec(t *testing.T) process.Spec {
	binary, err := exec.LookPath("traefik")
	if err != nil {
		t.Skip("skipped: traefik is not in PATH; install Traefik v3.7 from https://github.com/traefik/traefik/releases")
	}
	return process.Spec{
		Name: "traefik", Env: []string{"KUBECONFIG=" + lab.Paths.Kubeconfig()},
		Args: command.InNetns(layout.MgmtNetns, binary, "--global.checknewversion=false", "--log.level=INFO",
			"--entrypoints.websecure.address=:"+gatewayPort, "--providers.kubernetesingressnginx",
			"--providers.kubernetesgateway"),
	}
}

func installGatewayAPI(t *testing.T) {
	output, err := command.Output(t.Context(), "go", "-C", t.TempDir(), "mod", "download", "-json", gatewayAPI)
	require.NoError(t, err)
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal([]byte(output), &module))
	crds := filepath.Join(module.Dir, "config", "crd", "standard")
	apply(t, crds)
	lab.Kubectl(t, "wait", "--for=condition=Established", "--timeout=2m", "crd", "--all")
	apply(t, "testdata/gateway.yaml")
}

// serveDNS resolves the two host names of each cluster, and no others, for the managers, the machines and this process.
func serveDNS(t *testing.T, clusters ...string) {
	var hosts, endpoints string
	for _, cluster := range clusters {
		for _, name := range []string{cluster, cluster + "-konnectivity"} {
			hosts += " " + name + domain
			endpoints += fmt.Sprintf("{hostname: %s, addresses: [%s]},", name, layout.MgmtIP)
		}
	}
	apply(t, "testdata/dns.yaml")
	lab.Apply(t, `---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 443}], endpoints: [`+endpoints+`],
 metadata: {namespace: example, name: k8s, labels: {kubernetes.io/service-name: k8s}}}`)
	corefile := filepath.Join(t.TempDir(), "Corefile")
	require.NoError(t, os.WriteFile(corefile,
		fmt.Appendf(nil, "example {\nbind %s\nhosts {\n%s%s\n}\n}\n", layout.HostIP, layout.MgmtIP, hosts), 0o600))
	start(t, process.Spec{
		Name: "gateway-dns", Args: []string{lab.Paths.Bin("coredns", layout.CoreDNSVersion, "coredns"), "-conf", corefile},
	})
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, layout.HostIP+":53")
	}
}

// providerImageURL serves the image that the node proxy runs, because the lab has no registry.
func providerImageURL(t *testing.T) string {
	dir := t.TempDir()
	name := lab.Kubectl(
		t,
		"-n",
		framework.ControlPlaneManager,
		"get",
		"deployments",
		"-o",
		"jsonpath={..containers[0].image}",
	)
	require.NoError(t, command.Run(t.Context(), "ctr", "--address", lab.Paths.ContainerdSocket(), "--namespace=k8s.io",
		"images", "export", filepath.Join(dir, "provider.tar"), name))
	server := framework.NewUnstartedServer(t, http.FileServer(http.Dir(dir)))
	server.Start()
	return server.URL + "/provider.tar"
}
