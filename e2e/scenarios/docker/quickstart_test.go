// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package docker runs `make demo` and docs/quick-start.md with kind and Cluster API's Docker provider.
package docker

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
)

const (
	// guide is a symbolic link, so that the test cache notices when the page changes.
	guide   = "testdata/quick-start.md"
	logLine = `(?m)^[IWE]\d{4} [\d:.]+ +1 `
	// demoShell sets up a shell for the demo's clusters.
	demoShell = `export KIND_CLUSTER_NAME=k0smotron-demo CLUSTER=k0smotron-demo-hosted KUBECACHEDIR="$HOME/.cache/kubectl"
		export KUBECONFIG="$HOME/.cache/k0smotron/demo/kubeconfig"
	`
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

func TestQuickStart(t *testing.T) {
	framework.TrackInputs(t, "bootstrap", "controlplane-incluster", "controlplane-machines")
	lab.RequireRealK0s(t)
	require.NoError(t, lab.AddDocker(t.Context()))
	user := newUser(t)
	const inventory = "docker ps --all --quiet; docker volume ls --quiet; docker network ls --quiet"
	user.run(t, "make demo-clean")
	before, shell := user.run(t, inventory), demoShell+page.Commands(t, guide, "Install the tools")
	step := func(name string, test func(*testing.T)) { require.True(t, t.Run(name, test)) }

	step("InterruptedDemo", func(t *testing.T) {
		demo := user.command("make demo")
		demo.Stdout, demo.Stderr = t.Output(), t.Output()
		require.NoError(t, demo.Start())
		defer func() {
			assert.NoError(t, syscall.Kill(-demo.Process.Pid, syscall.SIGINT))
			assert.Error(t, demo.Wait())
		}()
		framework.Eventually(t, 20*time.Minute, func() error {
			return user.command("docker inspect k0smotron-demo-control-plane").Run()
		})
	})
	step("Demo", func(t *testing.T) {
		output := user.run(t, "make demo")
		assert.Equal(t, 1, strings.Count(output, " Ready "), "number of Ready nodes")
		assert.Regexp(t, logLine, output)
		running := user.run(t, inventory)
		assert.Regexp(t, logLine, user.run(t, "make demo"))
		assert.Equal(t, running, user.run(t, inventory), "a second run must keep the clusters")
		user.run(t, `test ! -e "$HOME/.kube"; test ! -e dist`)
	})
	step("Redeploy", func(t *testing.T) {
		user.run(t, `echo 'package main; func init() { println("changed code") }' >bootstrap/changed.go
			make redeploy-bootstrap`)
		assert.Contains(
			t,
			user.run(t, shell+"retry kubectl logs -n k0smotron-bootstrap -l control-plane --tail=-1"),
			"changed code",
		)
	})
	step("Machines", func(t *testing.T) {
		output := user.run(t, shell+page.Commands(t, guide, "Create a cluster with the control plane on Machines"))
		assert.Equal(t, 2, strings.Count(output, " Ready "), "number of Ready nodes")
		assert.Regexp(t, logLine, output)
	})
	if framework.KeepClusters() {
		return
	}
	step("Clean", func(t *testing.T) {
		assert.Contains(t, user.run(t, "! make demo-clean"), "The demo manages other Clusters")
		// Leave the hosted cluster to demo-clean.
		user.run(t, shell+"CLUSTER=none\n"+page.Commands(t, guide, "Delete the workload clusters"))
		user.run(t, "make demo-clean")
		assert.Equal(t, before, user.run(t, inventory))
	})
}
