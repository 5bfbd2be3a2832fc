// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package gateway contains the end-to-end scenario for hosted control planes behind Traefik.
package gateway

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

const (
	gatewayAPI  = "sigs.k8s.io/gateway-api@v1.6.3"
	gatewayPort = framework.GatewayPort
	domain      = framework.GatewayDomain
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster"))
}

func apply(t *testing.T, path string) {
	lab.Kubectl(t, "--namespace=", "apply", "--server-side", "-f", path)
	framework.CleanUp(t, func() { lab.Kubectl(t, "--namespace=", "delete", "--ignore-not-found", "-f", path) })
}

func installGatewayAPI(t *testing.T) {
	output, err := command.Output(t.Context(), "go", "-C", t.TempDir(), "mod", "download", "-json", gatewayAPI)
	require.NoError(t, err)
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal([]byte(output), &module))
	crds := filepath.Join(module.Dir, "config", "crd", "standard")
	apply(t, crds)
	lab.Kubectl(t, "wait", "--for=condition=Established", "--timeout=2m", "crd", "--all")
	const guide = "../../../docs/hosted/gateway.md"
	lab.ApplyForTest(t, page.Blocks(t, guide, "Ingress", "yaml"))
	lab.ApplyForTest(t, page.Blocks(t, guide, "Gateway API", "yaml"))
}

// providerImageURL serves the image that the node proxy runs, because the lab has no registry.
func providerImageURL(t *testing.T) string {
	dir := t.TempDir()
	lab.ExportNodeProxyImage(t, filepath.Join(dir, "provider.tar"))
	server := framework.NewUnstartedServer(t, http.FileServer(http.Dir(dir)))
	server.Start()
	return server.URL + "/provider.tar"
}
