// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

// TestPowerCuts checks that a machine joins despite failed downloads and a power cut in each step of the bootstrap script.
func TestPowerCuts(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 2*time.Minute)
	const name = "powercuts"
	injectDownloadFaults(t, download.Faults{Query: name, FailNext: 2, BytesPerSecond: 20 << 20})
	cluster := lab.Create(t, name, fastStart(), framework.Patch("K0sWorkerConfigTemplate", fmt.Sprintf(
		`{spec: {template: {spec: {downloadURL: "http://%s/k0s-{version}-{arch}?%s"}}}}`, machines.DownloadAddress, name)))
	machine := waitForBootstrapStart(t, cluster)
	before := authorities(t, name)
	require.Len(t, before, 4)

	// The first two downloads fail, the third is slow.
	for _, moment := range []struct {
		want  string
		times int
	}{{"downloading", 3}, {"install: started", 1}, {"join: started", 1}} {
		waitForLog(t, machine, moment.want, moment.times)
		require.NoError(t, lab.Agent.PowerCut(t.Context(), machine))
		assert.LessOrEqual(t, len(tokens(t, name)), 1, "a reboot must not create another token")
		require.NoError(t, lab.Agent.Start(t.Context(), machine))
	}

	cluster.WaitForAvailable(t, 5*time.Minute)
	assertNoToken(t, name)
	assert.Equal(
		t,
		[]string{machine},
		strings.Fields(workload(t, name, "get", "nodes", "-o", "jsonpath={.items[*].metadata.name}")),
	)
	assert.Equal(t, before, authorities(t, name))

	cluster.Delete(t)
	cluster.WaitForCleanup(t)
}

func injectDownloadFaults(t *testing.T, faults download.Faults) {
	t.Helper()
	require.NoError(t, lab.Agent.SetFaults(t.Context(), faults))
	t.Cleanup(func() {
		require.NoError(t, lab.Agent.SetFaults(context.WithoutCancel(t.Context()), download.Faults{}))
	})
}

// waitForBootstrapStart waits until the cluster's only machine has started its bootstrap script and returns its name.
func waitForBootstrapStart(t *testing.T, cluster framework.Cluster) string {
	t.Helper()
	var name string
	framework.Eventually(t, 4*time.Minute, func() error {
		created := cluster.List(t, "Machine")
		if len(created) != 1 {
			return fmt.Errorf("there are %d machines", len(created))
		}
		name = created[0].GetName()
		_, err := os.Stat(logOf(name))
		return err
	})
	return name
}

func waitForLog(t *testing.T, machine, text string, times int) {
	t.Helper()
	framework.Eventually(t, 3*time.Minute, func() error {
		content, err := os.ReadFile(logOf(machine))
		if found := strings.Count(string(content), text); err == nil && found < times {
			return fmt.Errorf("%q appears %d times in the log of %s, not %d:\n%s", text, found, machine, times, content)
		}
		return err
	})
}

func logOf(machine string) string { return inMachine(machine, "var/log/k0smotron-bootstrap.log") }

// inMachine returns the host path of a file that a machine has written.
func inMachine(machine, path string) string {
	return filepath.Join(lab.Paths.State, "machines", machine, "upper", path)
}
