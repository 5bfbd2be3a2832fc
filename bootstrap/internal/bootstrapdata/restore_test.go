// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"crypto/aes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

const snapshotURL, snapshotContent = "https://bucket.example.com/copy?signature=a&b", "the data of the cluster"

func newRestoringController(t *testing.T, shell string) *machine {
	t.Helper()
	key, iv, content := staged.Key("secret"), [aes.BlockSize]byte{1, 15: 255}, []byte(snapshotContent)
	key.FileCipher(iv).XORKeyStream(content, content)
	c, file := firstController(), string(iv[:])+string(content)
	c.Spec.Role = bootstrapv1.ControllerRoleRestoring
	c.Snapshot = staged.Download{URL: snapshotURL, SHA256: checksum(file), Key: key.FileKey()}
	m := newController(t, shell, c)
	for _, program := range []string{"od", "openssl", "tar"} {
		m.commands.Link(program, sandbox.Program(t, program))
	}
	m.served[snapshotURL] = file
	const source = "/etc/k0smotron/snapshot"
	m.write(t, source, strings.Replace(m.read(t, source), "/etc/k0s", m.path("/etc/k0s"), 1))
	return m
}

func (m *machine) assertRestored(t *testing.T) {
	t.Helper()
	m.assertIsController(t)
	assert.Equal(t, snapshotContent, m.read(t, etcdData))
	assert.Empty(t, m.clusters(t), "k0s must never start without data")
	assert.NotContains(t, strings.Join(m.files(t), " "), "restoring")
	assert.NotContains(t, m.log(t), "signature")
}

func TestScript_RestoresSnapshotOnce(t *testing.T) {
	t.Parallel()
	for _, shell := range sandbox.Shells() {
		m := newRestoringController(t, shell)
		require.NoError(t, m.boot(t), m.log(t))
		m.assertRestored(t)
		require.NoError(t, os.Remove(m.path(etcdData)))
		require.NoError(t, m.reboot(t))
		assert.False(t, m.runsK0s())
	}
}

func TestScript_RestoreSurvivesPowerCuts(t *testing.T) {
	t.Parallel()
	baseline := newRestoringController(t, "sh")
	require.NoError(t, baseline.boot(t), baseline.log(t))
	calls := baseline.calls(t)
	for call := slices.Index(calls, "mv") + 1; call <= slices.Index(calls, "systemctl")+1; call++ {
		m := newRestoringController(t, "sh")
		m.cutAt, m.cutWhen = call, "after"
		require.Error(t, m.boot(t), "the power cut did not happen")
		require.NoError(t, m.reboot(t), m.log(t))
		m.assertRestored(t)
	}
}

func TestScript_RestoreDoesNotStartK0s(t *testing.T) {
	t.Parallel()
	for message, fault := range map[string]func(*machine){
		"would start a second copy": func(m *machine) { m.write(t, "endpoint", "true") },
		"checksum mismatch":         func(m *machine) { m.served[snapshotURL] += "x"; m.write(t, "max-sleeps", "1\n") },
	} {
		m := newRestoringController(t, "sh")
		fault(m)
		require.Error(t, m.boot(t))
		assert.Contains(t, m.log(t), message)
		m.autostart(t)
		assert.False(t, m.runsK0s())
	}
}
