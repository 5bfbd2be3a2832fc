// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package gateway

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const (
	controlPlane = "K0smotronControlPlane"
	byIngress    = "className: nginx"
	byTLSRoute   = "parentRefs: [{namespace: example, name: shared}]"
	timeout      = 10 * time.Minute
)

// TestGateway runs three control planes behind one port of Traefik. Each step can also run on its own.
func TestGateway(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	traefik := lab.Traefik(t, "--providers.kubernetesingressnginx", "--providers.kubernetesgateway")
	lab.ServeGatewayDNS(t, "amber", "birch", "cedar")
	workers := unreadyWorkers(providerImageURL(t))
	birch := lab.Create(t, "birch", ingress("birch", byTLSRoute), workers, previousMinor(t),
		framework.Patch(controlPlane, `{spec: {isolation: {mode: Strict}}}`))
	t.Run("MissingCRD", func(t *testing.T) { waitForProblem(t, birch, "requires the TLSRoute CRD") })
	installGatewayAPI(t)
	lab.StartProgram(t, traefik)
	amber := lab.Create(t, "amber", ingress("amber", byIngress), workers)
	cedar := lab.Create(
		t,
		"cedar",
		ingress("cedar", byIngress),
		framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`),
		framework.Patch(controlPlane, `{spec: {service: {type: NodePort}}}`),
	)
	framework.CleanUp(t, func() { birch.Delete(t) }) // Draining its worker requires the gateway.
	for _, cluster := range []framework.Cluster{amber, birch, cedar} {
		cluster.WaitForCondition(t, condition(cluster, "Available", "True"), timeout)
	}
	t.Log("\n" + lab.Kubectl(t, "get", controlPlane, "amber", "birch", "cedar"))

	t.Run("Conflict", testConflict)
	t.Run("Diagnoses", func(t *testing.T) { testDiagnoses(t, cedar) })
	t.Run("Ingress", func(t *testing.T) { testWorker(t, amber) })
	t.Run("TLSRoute", func(t *testing.T) { testWorker(t, birch) })
	t.Run("Latency", func(t *testing.T) { measureLatency(t, cedar) })
	t.Run("Restart", func(t *testing.T) {
		writers := []*framework.Writer{amber.StartWriter(t), birch.StartWriter(t), cedar.StartWriter(t)}
		for _, writer := range writers {
			writer.LongestOutage(t, timeout)
		}
		lab.StopProgram(t, traefik)
		time.Sleep(time.Second)
		require.NoError(t, mgmt.Start(t.Context(), lab.Paths, traefik))
		for _, writer := range writers {
			outage := writer.LongestOutage(t, timeout)
			assert.Positive(t, outage, "the writes must pass through the gateway")
			t.Logf("Writes resumed after %.1f s", outage.Seconds())
			writer.Stop(t)
		}
		checkAccessFromPod(t, amber)
		checkAccessFromPod(t, birch)
	})
}

func hosts(name string) string {
	return fmt.Sprintf(
		"apiHost: %[1]s%[2]s, konnectivityHost: %[1]s-konnectivity%[2]s, port: %[3]s",
		name,
		domain,
		gatewayPort,
	)
}

func ingress(name, route string) framework.Change {
	return framework.Patch(controlPlane, "{spec: {service: null, ingress: {"+hosts(name)+", "+route+"}}}")
}

func condition(cluster framework.Cluster, name, status string) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: name, Status: status}
}

func waitForProblem(t *testing.T, cluster framework.Cluster, text string) {
	cluster.WaitForMessage(t, condition(cluster, "EndpointReady", "False"), text, 3*time.Minute)
}

func testConflict(t *testing.T) {
	manifest := "---\n{apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: " + controlPlane +
		", metadata: {namespace: example, name: amber}, spec: {version: v1.36.3, ingress: {" + hosts("amber") + "}}}"
	err := command.RunWithStdin(t.Context(), strings.NewReader(manifest), lab.Paths.Kubernetes("kubectl"),
		"--kubeconfig", lab.Paths.Kubeconfig(), "create", "-f", "-")
	assert.ErrorContains(t, err, "is already used by a Cluster in another namespace")
	t.Log(err)

	second := lab.Create(t, "duplicate", ingress("amber", byIngress), framework.Remove("MachineDeployment"),
		framework.Patch(controlPlane, `{spec: {nodeSelector: {example.com/never-start: ""}}}`))
	waitForProblem(t, second, "is already used by Cluster amber")
	assert.Empty(t, lab.Kubectl(t, "get", "ingress", "duplicate-api", "--ignore-not-found"))
}

func testDiagnoses(t *testing.T, cluster framework.Cluster) {
	change := func(settings string) {
		lab.Kubectl(t, "patch", controlPlane, cluster.Name, "--type=merge", "-p", "spec: {ingress: {"+settings+"}}")
	}
	route := func(service string, passthrough bool) {
		lab.Apply(t, fmt.Sprintf(`---
{apiVersion: networking.k8s.io/v1, kind: Ingress,
 metadata: {namespace: default, name: manual, annotations: {nginx.ingress.kubernetes.io/ssl-passthrough: "%t"}},
 spec: {ingressClassName: nginx, tls: [{hosts: [%[2]s]}], rules: [{host: %[2]s, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: %[3]s-api, port: {number: 6443}}}}]}}]}}`,
			passthrough, cluster.Name+domain, service))
	}
	defer func() {
		lab.Kubectl(t, "delete", "ingress", "manual", "--ignore-not-found")
		change("deploy: null, className: null, " + byTLSRoute)
		cluster.WaitForCondition(t, condition(cluster, "Available", "True"), timeout)
	}()
	change("deploy: false")
	waitForProblem(t, cluster, "has no route for "+cluster.Name+domain)
	route("amber", true)
	waitForProblem(t, cluster, "routes to another cluster")
	route(cluster.Name, false)
	waitForProblem(t, cluster, "terminates TLS")
	route(cluster.Name, true)
	waitForProblem(t, cluster, "has no route for "+cluster.Name+"-konnectivity")
}

// measureLatency alternates between the gateway and the node port of the Service, each on an established connection.
func measureLatency(t *testing.T, cluster framework.Cluster) {
	const samples = 1000
	config := restConfig(t, cluster)
	config.ServerName = cluster.Name + domain
	client, err := rest.HTTPClientFor(config)
	require.NoError(t, err)
	direct := lab.Kubectl(t, "get", "service", cluster.Name+"-api", "-o", "jsonpath={.spec.ports[0].nodePort}")
	durations := map[string][]time.Duration{}
	for range samples {
		for _, port := range []string{direct, gatewayPort} {
			started := time.Now()
			response, err := client.Get("https://" + layout.MgmtIP + ":" + port + "/api/v1/namespaces/kube-system")
			require.NoError(t, err)
			_, err = io.Copy(io.Discard, response.Body)
			durations[port] = append(durations[port], time.Since(started))
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			require.Equal(t, "HTTP/2.0 200 OK", response.Proto+" "+response.Status)
		}
	}
	median := func(port string) time.Duration { return slices.Sorted(slices.Values(durations[port]))[samples/2] }
	t.Logf("Median latency: %s directly, %s through the gateway (%.2f times)",
		median(direct), median(gatewayPort), median(gatewayPort).Seconds()/median(direct).Seconds())
}
