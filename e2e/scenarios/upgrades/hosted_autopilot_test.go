// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// controllerPlan takes an architecture, a URL and the name of a ControlNode.
const controllerPlan = `apiVersion: autopilot.k0sproject.io/v1beta2
kind: Plan
metadata: {name: autopilot}
spec:
  id: tenant
  timestamp: now
  commands:
  - k0supdate:
      version: v1.36.99+k0s.0
      forceupdate: true
      platforms: {linux-%s: {url: %q}}
      targets: {controllers: {discovery: {static: {nodes: [%s]}}}}`

const cronUpdateConfig = `apiVersion: autopilot.k0sproject.io/v1beta2
kind: UpdateConfig
metadata: {name: tenant}
spec: {channel: stable, updateServer: %q, upgradeStrategy: {type: cron, cron: "@every 1s"}}`

// attackHostedPod sends every kind of autopilot command to the k0s pod as the admin of the workload cluster. It waits
// for k0s to log each failure, which shows that the command was processed.
func attackHostedPod(t *testing.T, cluster framework.Cluster) {
	var requests atomic.Int32
	server := framework.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = w.Write([]byte("#!/bin/sh\n"))
	}))
	server.Start()
	containers := func() string {
		return lab.Kubectl(t, "get", "pods", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name,
			`--output=jsonpath={.items[*].status.containerStatuses[?(@.name=="k0s")].containerID}`)
	}
	before := containers()
	require.NotEmpty(t, before)

	remove := createInWorkload(t, cluster, fmt.Sprintf(controllerPlan, layout.Arch(), server.URL, "k0s"))
	waitForHostedLog(t, cluster, "unable to determine k0s version")
	remove()
	remove = createInWorkload(t, cluster, fmt.Sprintf(cronUpdateConfig, server.URL))
	waitForHostedLog(t, cluster, "failed to create updater")
	remove()

	workload, node := cluster.Workload(t), autopilot.Target{Role: autopilot.Controllers, Name: "k0s"}.Object()
	annotate := func(annotations string) {
		patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":`+annotations+`}}`))
		require.NoError(t, workload.Patch(t.Context(), node, patch))
	}
	for _, attack := range []struct{ command, stage, failure string }{
		{"k0supdate", "Downloading", "/usr/local/bin/.k0s.tmp"},
		{"airgapupdate", "", "/var/lib/k0s/images/."},
		{"k0supdate", "ApplyingUpdate", "unable to find update file"},
		{"k0supdate", "Restart", "unable to get k0s version"},
	} {
		status := "null"
		if attack.stage != "" {
			status = fmt.Sprintf(`{"status":%q,"timestamp":%q}`, attack.stage, time.Now().Format(time.RFC3339))
		}
		signal := fmt.Sprintf(`{"planId":"a","created":"now","command":{"id":0,%q:{"url":%q,"version":"v9"}},"status":%s}`,
			attack.command, server.URL, status)
		annotate(fmt.Sprintf(`{%q:"v2",%q:%q}`, autopilot.SignalVersionAnnotation, autopilot.SignalAnnotation, signal))
		waitForHostedLog(t, cluster, attack.failure)
	}
	annotate(fmt.Sprintf(`{%q:null,%q:null}`, autopilot.SignalVersionAnnotation, autopilot.SignalAnnotation))
	assert.Zero(t, requests.Load(), "requests from the k0s pod")
	assert.Equal(t, before, containers(), "the k0s container has restarted")
}

func waitForHostedLog(t *testing.T, cluster framework.Cluster, text string) {
	t.Helper()
	framework.Eventually(t, 3*time.Minute, func() error {
		time.Sleep(time.Second)
		log := lab.Kubectl(t, "logs", "deployment/"+cluster.Name+"-controlplane", "--container=k0s", "--since=2m")
		for line := range strings.Lines(log) {
			if strings.Contains(line, text) {
				t.Log(strings.TrimSpace(line))
				return nil
			}
		}
		return fmt.Errorf("k0s has not logged %q", text)
	})
}
