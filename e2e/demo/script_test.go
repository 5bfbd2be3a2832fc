// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// runScript runs a copy of .github/tools/demo on a host without the lab. docker contains the cases in which the fake
// docker command differs from a working engine. The run ends at the first command of the quick start.
func runScript(t *testing.T, docker string, args ...string) string {
	t.Helper()
	root := filepath.Join(t.TempDir(), "with space")
	for _, file := range []string{".github/tools/demo", "docs/quick-start.md"} {
		content, err := os.ReadFile(filepath.Join("../testdata/repository", file))
		require.NoError(t, err)
		content = []byte(strings.ReplaceAll(string(content), "/var/lib/k0smotron-lab", "no-lab"))
		require.NoError(t, layout.Write(filepath.Join(root, file), content, 0o755))
	}
	for file, script := range map[string]string{
		".github/tools/lab-check": "echo The lab cannot run here >&2; exit 1",
		"bin/go":                  "",
		"bin/make":                `echo "make $* with $KUBECONFIG" >&2; exit 1`,
		"bin/docker":              "case $1 in " + docker + " info) echo cgroup=2 ;; rm) echo removed a container >&2 ;; esac",
	} {
		require.NoError(t, layout.Write(filepath.Join(root, file), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	// PATH contains nothing else, so the script cannot reach the host's Docker.
	for _, name := range []string{"awk", "cat", "dirname", "mkdir", "sed", "sleep"} {
		program, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(program, filepath.Join(root, "bin", name)))
	}
	demo := exec.Command("bash", append([]string{filepath.Join(root, ".github/tools/demo")}, args...)...)
	demo.Env = []string{"HOME=" + root, "PATH=" + filepath.Join(root, "bin"), "KUBECONFIG=production"}
	output, _ := demo.CombinedOutput()
	return strings.ReplaceAll(string(output), root, "~")
}

func TestScript_UsesKindWithItsOwnKubeconfig(t *testing.T) {
	output := runScript(t, "", "up")
	assert.Contains(t, output, "make -s tools with ~/.cache/k0smotron/demo/kubeconfig")
	assert.Contains(t, output, "The demo did not finish")
	assert.Contains(t, output, `export KUBECONFIG="~/.cache/k0smotron/demo/kubeconfig"`)
	assert.NotContains(t, output, "Build the providers")
}

func TestScript_ExplainsMissingRequirements(t *testing.T) {
	for docker, want := range map[string]string{
		"ps) echo permission denied >&2; exit 1 ;;":    "your user can access: permission denied",
		"info) echo cgroup=2 name=rootless ;;":         "not rootless",
		"info) echo cgroup=1 ;;":                       "cgroup v2",
		`manifest) echo "$3: no such host"; exit 1 ;;`: "controller:" + layout.ClusterAPIVersion + ": no such host",
		"image | pull) exit 1 ;;":                      "the image kindest/node:v",
	} {
		output := runScript(t, docker, "up")
		assert.Contains(t, output, want)
		assert.Contains(t, output, "The lab cannot run here")
	}
}

func TestScript_KeepsContainersOfOtherUsers(t *testing.T) {
	for command, want := range map[string]string{"up": "already exists", "clean": "There is no demo to remove"} {
		output := runScript(t, "ps) echo 0123abcd ;;", command)
		assert.Contains(t, output, want)
		assert.NotContains(t, output, "removed a container")
	}
}
