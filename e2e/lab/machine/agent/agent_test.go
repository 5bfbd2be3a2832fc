// SPDX-License-Identifier: Apache-2.0

package agent_test

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/balancer"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/machine/agent"
)

// fakeMachines records calls and returns err.
type fakeMachines struct {
	calls        []string
	spec         machine.Spec
	signal       machine.Signal
	balancerSpec balancer.Spec
	faults       download.Faults
	err          error
}

var state = machine.State{Name: "a", Owner: "me", Address: netip.MustParseAddr("10.211.0.20"), Running: true}

func (m *fakeMachines) record(method, name string) error {
	m.calls = append(m.calls, method+" "+name)
	return m.err
}

func (m *fakeMachines) Ensure(_ context.Context, spec machine.Spec) (machine.State, error) {
	m.spec = spec
	return state, m.record("ensure", spec.Name)
}

func (m *fakeMachines) Get(name string) (machine.State, error) { return state, m.record("get", name) }

func (m *fakeMachines) List() ([]machine.State, error) {
	return []machine.State{state}, m.record("list", "")
}

func (m *fakeMachines) Destroy(_ context.Context, name string) error {
	return m.record("destroy", name)
}

func (m *fakeMachines) Start(_ context.Context, name string) error { return m.record("start", name) }
func (m *fakeMachines) Stop(_ context.Context, name string) error  { return m.record("stop", name) }
func (m *fakeMachines) PowerCut(_ context.Context, name string) error {
	return m.record("power-cut", name)
}

func (m *fakeMachines) Signal(name string, signal machine.Signal) (int, error) {
	m.signal = signal
	return 2, m.record("signal", name)
}

// fakeBalancers records load balancer calls in the embedded fakeMachines.
type fakeBalancers struct{ *fakeMachines }

var balancerState = balancer.State{
	Name: "default.a", Address: netip.MustParseAddr("10.211.0.150"),
	Backends: []balancer.Backend{{Target: netip.MustParseAddrPort("10.211.0.20:6443"), Up: true, Connections: 3}},
}

func (b fakeBalancers) Ensure(_ context.Context, spec balancer.Spec) (balancer.State, error) {
	b.balancerSpec = spec
	return balancerState, b.record("balance", spec.Name)
}

func (b fakeBalancers) List() ([]balancer.State, error) {
	return []balancer.State{balancerState}, b.record("balancers", "")
}

func (b fakeBalancers) Remove(name string) error { return b.record("remove", name) }

func (m *fakeMachines) SetFaults(faults download.Faults) { m.faults = faults }

func TestClient_MachineRequests(t *testing.T) {
	ctx := t.Context()
	m := &fakeMachines{}
	client := serve(t, m)

	spec := machine.Spec{Name: "a", Owner: "me", UserData: []byte("#cloud-config\n\x00\xff")}
	got, err := client.Ensure(ctx, spec)
	require.NoError(t, err)
	assert.Equal(t, state, got)
	assert.Equal(t, spec, m.spec)

	got, err = client.Get(ctx, "a")
	require.NoError(t, err)
	assert.Equal(t, state, got)

	list, err := client.List(ctx)
	require.NoError(t, err)
	assert.Equal(t, []machine.State{state}, list)

	require.NoError(t, client.Stop(ctx, "a"))
	require.NoError(t, client.Start(ctx, "a"))
	require.NoError(t, client.PowerCut(ctx, "a"))
	require.NoError(t, client.Destroy(ctx, "a"))
	assert.Equal(t, []string{"ensure a", "get a", "list ", "stop a", "start a", "power-cut a", "destroy a"}, m.calls)

	require.NoError(t, client.SetFaults(ctx, download.Faults{FailNext: 2, BytesPerSecond: 3}))
	assert.Equal(t, download.Faults{FailNext: 2, BytesPerSecond: 3}, m.faults)
}

func TestClient_LoadBalancerRequests(t *testing.T) {
	ctx := t.Context()
	m := &fakeMachines{}
	client := serve(t, m)
	spec := balancer.Spec{
		Name: "default.a", Ports: []uint16{6443, 8132}, Backends: []netip.Addr{netip.MustParseAddr("10.211.0.20")},
	}
	got, err := client.EnsureBalancer(ctx, spec)
	require.NoError(t, err)
	assert.Equal(t, balancerState, got)
	assert.Equal(t, spec, m.balancerSpec)

	list, err := client.ListBalancers(ctx)
	require.NoError(t, err)
	assert.Equal(t, []balancer.State{balancerState}, list)
	require.NoError(t, client.RemoveBalancer(ctx, "default.a"))
	assert.Equal(t, []string{"balance default.a", "balancers ", "remove default.a"}, m.calls)
}

func TestClient_Signal(t *testing.T) {
	m := &fakeMachines{}
	client := serve(t, m)
	signal := machine.Signal{Name: "STOP", Process: "k0s", Argument: "controller"}
	count, err := client.Signal(t.Context(), "a", signal)
	require.NoError(t, err)
	assert.Equal(t, 2, count)
	assert.Equal(t, signal, m.signal)
	assert.Equal(t, []string{"signal a"}, m.calls)
}

func TestClient_PreservesSentinelErrors(t *testing.T) {
	for _, known := range []error{machine.ErrNotFound, machine.ErrNameInUse, machine.ErrInvalid, machine.ErrPoolExhausted} {
		client := serve(t, &fakeMachines{err: known})
		_, err := client.Get(t.Context(), "a")
		require.ErrorIs(t, err, known)
	}
	client := serve(t, &fakeMachines{err: errors.New("injected failure")})
	err := client.Start(t.Context(), "a")
	require.ErrorContains(t, err, "injected failure")
	require.ErrorContains(t, err, "500")
}

func TestClient_RejectsNameWithSlash(t *testing.T) {
	m := &fakeMachines{}
	client := serve(t, m)
	_, err := client.Ensure(t.Context(), machine.Spec{Name: "a/stop"})
	require.Error(t, err)
	assert.Empty(t, m.calls)
}

func TestClient_FailsIfAgentIsUnreachable(t *testing.T) {
	_, err := agent.NewClient(filepath.Join(t.TempDir(), "none")).List(t.Context())
	require.ErrorContains(t, err, "calling the machine agent")
}

func TestListen_ReplacesStaleSocketWithMode0600(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	require.NoError(t, os.WriteFile(socket, nil, 0o600))
	listener, err := agent.Listen(t.Context(), socket)
	require.NoError(t, err)
	defer listener.Close()
	info, err := os.Stat(socket)
	require.NoError(t, err)
	assert.Equal(t, os.FileMode(0o600), info.Mode().Perm())
}

func TestServe_StopsOnCancel(t *testing.T) {
	listener, err := agent.Listen(t.Context(), filepath.Join(t.TempDir(), "s"))
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- agent.Serve(ctx, listener, http.NotFoundHandler()) }()
	cancel()
	assert.NoError(t, <-done)
}

func serve(t *testing.T, m *fakeMachines) *agent.Client {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := agent.Listen(t.Context(), socket)
	require.NoError(t, err)
	go func() {
		_ = agent.Serve(t.Context(), listener, agent.NewHandler(agent.Services{
			Machines: m, Balancers: fakeBalancers{m}, Downloads: m,
		}))
	}()
	return agent.NewClient(socket)
}
