// SPDX-License-Identifier: Apache-2.0

package mgmt

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/clientcmd"
	testingclock "k8s.io/utils/clock/testing"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

func paths(t *testing.T) layout.Paths {
	t.Helper()
	dir := t.TempDir()
	return layout.Paths{
		State: filepath.Join(dir, "state"),
		Run:   filepath.Join(dir, "run"),
		Cache: filepath.Join(dir, "cache"),
	}
}

func TestRender_ProducesWellFormedFiles(t *testing.T) {
	t.Parallel()
	p := paths(t)
	rendered, err := render(p)
	require.NoError(t, err)
	require.Len(t, rendered, len(configs()))
	for name, content := range rendered {
		assert.NotContains(t, string(content), "{{", name)
		switch filepath.Ext(name) {
		case ".yaml":
			var object map[string]any
			require.NoError(t, yaml.UnmarshalStrict(content, &object), name)
			assert.NotEmpty(t, object["kind"], name)
		case ".conflist":
			assert.True(t, json.Valid(content), name)
		}
	}
}

func TestAuditPolicy_LogsEveryRequest(t *testing.T) {
	t.Parallel()
	p := paths(t)
	rendered, err := render(p)
	require.NoError(t, err)
	var policy struct {
		Rules []map[string]any `json:"rules"`
	}
	require.NoError(t, yaml.Unmarshal(rendered["audit-policy.yaml"], &policy))
	assert.Equal(t, []map[string]any{{"level": "Metadata"}}, policy.Rules, "one rule without a filter")
	assert.Contains(t, APIServer(p).Args, "--audit-log-path="+p.AuditLog())
}

func TestWriteConfigAndCredentials_AreIdempotent(t *testing.T) {
	t.Parallel()
	p := paths(t)
	clock := testingclock.NewFakePassiveClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	write := func() map[string]time.Time {
		require.NoError(t, WriteConfig(p))
		require.NoError(t, WriteCredentials(p, clock))
		return modTimes(t, p.State)
	}
	first := write()
	assert.Equal(t, first, write(), "unchanged files must not be rewritten, or kube-proxy exits")
	for _, spec := range Programs(p) {
		for _, input := range spec.Inputs {
			assert.Contains(t, first, input, spec.Name)
		}
		for _, arg := range spec.Args {
			if _, file, ok := strings.Cut(arg, "="+p.State); ok && strings.Contains(file, "/pki/ca") {
				assert.Contains(t, first, p.State+file)
			}
		}
	}
	config, err := clientcmd.LoadFromFile(p.Kubeconfig())
	require.NoError(t, err)
	assert.Equal(t, "https://10.211.0.2:6443", config.Clusters["k0smotron-lab"].Server)
}

// modTimes returns the modification times of the files under dir.
func modTimes(t *testing.T, dir string) map[string]time.Time {
	t.Helper()
	found := map[string]time.Time{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			found[path] = info.ModTime()
		}
		return err
	}))
	return found
}

func TestWait_ReportsLogOfExitedProcess(t *testing.T) {
	t.Parallel()
	p := paths(t)
	err := Wait(t.Context(), p, "etcd", func() error { return os.ErrNotExist })
	assert.ErrorContains(t, err, filepath.Join(p.Logs(), "etcd.log"))
}
