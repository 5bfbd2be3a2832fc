// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package kubernetes

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/kubetest"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/testimages"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// imageVolume is the spec that cannot pass in the lab.
const (
	imageVolume = "[sig-node] ImageVolume should succeed with pod and pull policy of Always " +
		"[LinuxOnly] [MinimumKubeletVersion:1.35] [Conformance]"
	imageVolumeCause = "requires a registry and containerd 2.1"
)

func loadConformanceImages(t *testing.T, cluster framework.Cluster) {
	build(t, testimages.Family+":sample-apiserver,nnp,ginkgo,e2e.test")
	names, err := command.Output(t.Context(), testimages.Program(lab.Paths, "e2e.test"), "--list-images")
	require.NoError(t, err)
	writeImages(t, "conformance.tar", strings.Fields(names))
	for _, machine := range cluster.List(t, "Machine") {
		_, err := lab.Exec(t, machine.GetName(), "ctr", "--address=/run/k0s/containerd.sock", "--namespace=k8s.io",
			"images", "import", workerimages.SharedDir+"/lab/conformance.tar")
		require.NoError(t, err)
	}
}

// testConformance runs the specs that match a label filter, and writes the reports to dir.
func testConformance(t *testing.T, sh shell, specs, dir string) {
	if os.Getenv("RESUME") == "" {
		require.NoError(t, os.RemoveAll(dir))
	}
	results, err := kubetest.Read(os.DirFS(dir), specs)
	require.NoError(t, err)
	var selection []string
	for _, flag := range []string{"focus", "skip"} {
		if pattern := os.Getenv(strings.ToUpper(flag)); pattern != "" {
			selection = append(selection, "--"+flag+"="+pattern)
		}
	}
	ginkgo := []string{
		testimages.Program(lab.Paths, "ginkgo"), "--no-color", "--silence-skips", "--label-filter=" + specs,
		"--procs=" + cmp.Or(os.Getenv("PROCS"), "4"), "--timeout=" + cmp.Or(os.Getenv("TIMEOUT"), "4h"),
		"--output-dir=" + dir, "--json-report=" + time.Now().UTC().Format("20060102T150405") + ".json",
	}
	skip := kubetest.SkipFlags(append(results.Names(kubetest.Passed), imageVolume)...)
	suite := []string{testimages.Program(lab.Paths, "e2e.test"), "--", "--kubeconfig=" + sh.kubeconfig}
	cmd := sh.command(t, slices.Concat(ginkgo, selection, skip, suite)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	assert.NoError(t, cmd.Run())

	results, err = kubetest.Read(os.DirFS(dir), specs)
	require.NoError(t, err)
	if results[imageVolume].Outcome == kubetest.NotRun {
		results[imageVolume] = kubetest.Result{Outcome: kubetest.NotRun, Cause: imageVolumeCause}
	}
	summary := filepath.Join(dir, "summary.txt")
	require.NoError(t, os.WriteFile(summary, []byte(results.Summary()), 0o644))
	t.Logf("%s; see %s", results.Totals(), summary)
	assert.NotEmpty(t, results.Names(kubetest.Passed), "passed specs")
	assert.Empty(t, results.Names(kubetest.Failed), "failed specs")
	if len(selection) == 0 {
		assert.Subset(t, []string{imageVolume}, results.Names(kubetest.NotRun), "specs that did not run")
	}
}
