// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle/footprint"
)

func TestWriteSysctls_RestoresValues(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	names := []string{"kernel/panic", "vm/overcommit_memory", "kernel/unknown-here"}
	require.NoError(t, layout.Write(filepath.Join(dir, "kernel/panic"), []byte("0\n"), 0o644))
	require.NoError(t, layout.Write(filepath.Join(dir, "vm/overcommit_memory"), []byte("0\n"), 0o644))
	saved, err := readSysctls(dir, names)
	require.NoError(t, err)
	assert.Len(t, saved, 2)

	require.NoError(t, os.WriteFile(filepath.Join(dir, "kernel/panic"), []byte("10\n"), 0o600))
	require.NoError(t, os.Chmod(filepath.Join(dir, "vm/overcommit_memory"), 0o444))
	require.NoError(t, writeSysctls(dir, saved))
	restored, err := readSysctls(dir, names)
	require.NoError(t, err)
	assert.Equal(t, saved, restored)
}

func TestSaveSysctls_SavesOnlyOnce(t *testing.T) {
	t.Parallel()
	lab := &Lab{Paths: layout.Paths{State: t.TempDir()}}
	require.NoError(t, lab.restoreSysctls(), "nothing to restore")
	require.NoError(t, lab.saveSysctls())
	content, err := os.ReadFile(lab.savedSysctlsFile())
	require.NoError(t, err)
	for _, name := range footprint.KubeletSysctls() {
		if _, err := os.Stat(filepath.Join(sysctlDir, name)); err == nil {
			assert.Contains(t, string(content), name)
		}
	}
	require.NoError(t, lab.restoreSysctls(), "restoring unchanged values must not require root")

	require.NoError(t, os.WriteFile(lab.savedSysctlsFile(), []byte("{}"), 0o600))
	require.NoError(t, lab.saveSysctls())
	content, err = os.ReadFile(lab.savedSysctlsFile())
	require.NoError(t, err)
	assert.Equal(t, "{}", string(content), "saved values must not be overwritten")
}

func TestRecordPackages_Accumulates(t *testing.T) {
	t.Parallel()
	lab := &Lab{Paths: layout.Paths{Cache: t.TempDir()}}
	note, err := lab.listPackages(t.Context())
	require.NoError(t, err)
	assert.Contains(t, note, "none")
	require.NoError(t, lab.recordPackages([]string{"runc", "containerd"}))
	require.NoError(t, lab.recordPackages([]string{"debootstrap", "runc"}))
	note, err = lab.listPackages(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "containerd debootstrap runc", note)
}
