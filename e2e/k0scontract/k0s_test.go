// SPDX-License-Identifier: Apache-2.0

//go:build k0scontract

package k0scontract

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

var found struct {
	once   sync.Once
	binary k0s.Binary
	err    error
}

// testedK0s returns the k0s binary under test, which is the one that the lab uses.
func testedK0s(t *testing.T, paths layout.Paths) k0s.Binary {
	t.Helper()
	framework.TrackInputs(t)
	found.once.Do(func() {
		found.binary, found.err = k0s.Find(t.Context(), paths)
		fmt.Println("k0s under test:", found.binary.Origin)
	})
	require.NoError(t, found.err)
	return found.binary
}

var built struct {
	once   sync.Once
	path   string
	output []byte
	err    error
}

// sidecarBinary builds the hosted provider's sidecar once and returns its path.
func sidecarBinary(t *testing.T) string {
	t.Helper()
	// Reading the directory makes Go's test cache depend on the sidecar's source.
	_, err := os.ReadDir(filepath.Join(repository, "controlplane-incluster", "internal", "pod", "sidecar"))
	require.NoError(t, err)
	built.once.Do(func() {
		// Several tests share the binary, so store it next to the test binary, which go test cleans up.
		dir := filepath.Dir(os.Args[0])
		built.path = filepath.Join(dir, "sidecar")
		build := exec.Command(
			"go",
			"build",
			"-C",
			filepath.Join(repoRoot(t), "controlplane-incluster"),
			"-buildvcs=false",
			"-o",
			built.path,
			"./cmd/sidecar",
		)
		build.Env = append(build.Environ(), "CGO_ENABLED=0", "GOWORK=off")
		built.output, built.err = build.CombinedOutput()
	})
	require.NoError(t, built.err, string(built.output))
	return built.path
}
