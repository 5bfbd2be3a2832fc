// SPDX-License-Identifier: Apache-2.0

package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestForbiddenChanges(t *testing.T) {
	const simulation = `The following packages will be REMOVED:
Remv docker-ce [5:28.2.2]
Inst systemd [252.38-1~deb12u1] (252.39-1~deb12u2 Debian:12.15/oldstable [amd64]) []
Inst runc (1.1.5+ds1-1+deb12u1 Debian:12.15/oldstable [amd64])
Conf runc (1.1.5+ds1-1+deb12u1 Debian:12.15/oldstable [amd64])
`
	t.Setenv(allowUpgradesEnvVar, "")
	assert.Equal(t, []string{"remove docker-ce", "upgrade systemd"}, forbiddenChanges(simulation))
	t.Setenv(allowUpgradesEnvVar, "1")
	assert.Equal(t, []string{"remove docker-ce"}, forbiddenChanges(simulation))
}

func TestMissingPackages_AcceptsProgramsOfOtherVendors(t *testing.T) {
	bin := t.TempDir()
	// The fake shell prints nothing, so no package is installed.
	for _, program := range []string{"sh", "containerd", "dockerd"} {
		require.NoError(t, os.WriteFile(filepath.Join(bin, program), []byte("#!/bin/sh\n"), 0o755))
	}
	t.Setenv("PATH", bin)
	missing, err := MissingPackages(t.Context(), []string{"containerd", "docker.io", "runc", "jq"})
	require.NoError(t, err)
	assert.Equal(t, []string{"runc", "jq"}, missing)
}

func TestBlockServiceStart_KeepsPolicyOfHost(t *testing.T) {
	file := filepath.Join(t.TempDir(), "policy-rc.d")
	unblock, err := blockServiceStart(file)
	require.NoError(t, err)
	assert.FileExists(t, file)
	unblock()
	assert.NoFileExists(t, file)

	require.NoError(t, os.WriteFile(file, []byte("custom"), 0o755))
	unblock, err = blockServiceStart(file)
	require.NoError(t, err)
	unblock()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, "custom", string(content))
}
