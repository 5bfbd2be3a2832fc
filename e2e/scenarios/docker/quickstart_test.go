// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package docker runs docs/quick-start.md against Cluster API's Docker provider.
package docker

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// guide is a symbolic link, so that the test cache notices when the page changes.
const guide = "testdata/quick-start.md"

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

func TestQuickStart(t *testing.T) {
	framework.TrackInputs(t)
	lab.RequireRealK0s(t)
	require.NoError(t, lab.AddDocker(t.Context()))
	dir := t.TempDir()
	t.Cleanup(func() {
		if !framework.KeepClusters() {
			runSection(t, dir, "Delete the workload clusters")
		}
	})

	for _, test := range []struct {
		cluster, provider, section string
		nodes                      int
	}{
		{"hosted", "controlplane-incluster", "Create a cluster with a hosted control plane", 1},
		{"machines", "controlplane-machines", "Create a cluster with the control plane on Machines", 2},
	} {
		t.Run(test.cluster, func(t *testing.T) {
			file := filepath.Join(test.provider, "templates", "cluster-template-docker.yaml")
			template, err := framework.OfflineTemplate(filepath.Join(lab.Paths.Repo, file))
			require.NoError(t, err)
			require.NoError(t, layout.Write(filepath.Join(dir, file), []byte(template), 0o644))

			started := time.Now()
			output := runSection(t, dir, test.section)
			assert.Equal(t, test.nodes, strings.Count(output, " Ready "), "number of Ready nodes")
			assert.Regexp(t, `(?m)^[IWE]\d{4} [\d:.]+ +1 `, output, "kube-proxy log lines")

			ready, err := time.Parse(time.RFC3339, lab.Kubectl(t, "get", "machines",
				"--selector=cluster.x-k8s.io/deployment-name="+test.cluster+"-workers",
				`--output=jsonpath={.items[0].status.conditions[?(@.type=="NodeReady")].lastTransitionTime}`))
			require.NoError(t, err)
			t.Logf("The worker was Ready after %.0f s", ready.Sub(started).Seconds())
		})
	}
}

// runSection runs the shell commands of one section of the guide in dir and returns their output.
func runSection(t *testing.T, dir, section string) string {
	shell := exec.Command("bash", "-euo", "pipefail", "-c", page.Commands(t, guide, section))
	shell.Dir = dir
	shell.Env = append(
		os.Environ(),
		"KUBECONFIG="+lab.Paths.Kubeconfig(),
		"PATH="+lab.Paths.ClientPath()+":"+os.Getenv("PATH"),
	)
	output, err := shell.CombinedOutput()
	t.Logf("%s:\n%s", section, output)
	require.NoError(t, err)
	return string(output)
}
