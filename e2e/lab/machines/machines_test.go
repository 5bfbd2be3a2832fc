// SPDX-License-Identifier: Apache-2.0

package machines

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/machine/agent"
)

func TestAgentConfig_RoundTrip(t *testing.T) {
	p := layout.Paths{State: t.TempDir(), Run: t.TempDir(), Cache: "/cache"}
	want := newAgentConfig(p, k0s.Binary{Path: "/k0s"}, "/rootfs", "/images.tar")
	require.NoError(t, writeConfig(p, want))

	got, err := ReadConfig(ConfigFile(p))
	require.NoError(t, err)
	assert.Empty(t, cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})))
	assert.DirExists(t, filepath.Dir(Socket(p)), "the provider's pod mounts the socket directory")
}

func TestReadConfig_RejectsMissingOrInvalidFile(t *testing.T) {
	_, err := ReadConfig(filepath.Join(t.TempDir(), "none"))
	require.ErrorIs(t, err, os.ErrNotExist)

	broken := filepath.Join(t.TempDir(), "broken")
	require.NoError(t, os.WriteFile(broken, []byte("{"), 0o600))
	_, err = ReadConfig(broken)
	require.ErrorContains(t, err, "configuration")
}

func TestAgent_ListsFilesAsInputs(t *testing.T) {
	p := layout.Paths{State: t.TempDir(), Run: t.TempDir()}
	require.NoError(t, writeConfig(p, AgentConfig{Socket: Socket(p), Downloads: map[string]string{"b": "/b", "a": "/a"}}))
	spec := Agent(p, "/bin/machine-agent")
	assert.Equal(t, []string{"/bin/machine-agent", ConfigFile(p), "/a", "/b"}, spec.Inputs)
	assert.Equal(t, []string{"/bin/machine-agent", "-config", ConfigFile(p)}, spec.Args)
}

func TestWait_SucceedsOnceAgentServes(t *testing.T) {
	p := layout.Paths{State: t.TempDir(), Run: t.TempDir()}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.ErrorContains(t, Wait(ctx, p), "waiting for the machine agent")

	require.NoError(t, os.MkdirAll(filepath.Dir(Socket(p)), 0o755))
	listener, err := agent.Listen(t.Context(), Socket(p))
	require.NoError(t, err)
	host := machine.NewHost(machine.DefaultConfig(p))
	go func() { _ = agent.Serve(t.Context(), listener, agent.NewHandler(agent.Services{Machines: host})) }()
	require.NoError(t, Wait(t.Context(), p))
}

func TestDestroyAll_NoMachines(t *testing.T) {
	names, err := DestroyAll(t.Context(), layout.Paths{State: t.TempDir(), Run: t.TempDir()})
	require.NoError(t, err)
	assert.Empty(t, names)
}
