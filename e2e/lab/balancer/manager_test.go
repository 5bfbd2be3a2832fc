// SPDX-License-Identifier: Apache-2.0

package balancer

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

func TestSpec_Validate(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		spec  Spec
		valid bool
	}{
		"valid":         {Spec{Name: "default.demo", Ports: []uint16{6443, 8132}}, true},
		"longest":       {Spec{Name: strings.Repeat("a", 251), Ports: []uint16{6443}}, true},
		"too long":      {Spec{Name: strings.Repeat("a", 252), Ports: []uint16{6443}}, false},
		"no name":       {Spec{Ports: []uint16{6443}}, false},
		"a path":        {Spec{Name: "../x", Ports: []uint16{6443}}, false},
		"no port":       {Spec{Name: "a"}, false},
		"port 0":        {Spec{Name: "a", Ports: []uint16{0}}, false},
		"join API port": {Spec{Name: "a", Ports: []uint16{6443, 9443}}, false},
		"ends in dot":   {Spec{Name: "a.", Ports: []uint16{6443}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := c.spec.validate(); c.valid {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, machine.ErrInvalid)
			}
		})
	}
}

func TestManager_AllocatesAndReleasesAddresses(t *testing.T) {
	t.Parallel()
	m := newTestManager(t, Config{Pool: addresses("127.0.1.1", "127.0.1.2")})
	ensure := func(name string) string {
		state, err := m.Ensure(t.Context(), Spec{Name: name, Ports: []uint16{freePort(t)}})
		require.NoError(t, err)
		return state.Address.String()
	}
	assert.Equal(t, "127.0.1.1", ensure("a"))
	assert.Equal(t, "127.0.1.2", ensure("b"))
	assert.Equal(t, "127.0.1.1", ensure("a"), "the address must be stable")

	_, err := m.Ensure(t.Context(), Spec{Name: "c", Ports: []uint16{1}})
	require.ErrorIs(t, err, machine.ErrPoolExhausted)
	_, err = m.Ensure(t.Context(), Spec{Name: "c"})
	require.ErrorIs(t, err, machine.ErrInvalid)

	require.NoError(t, m.Remove("a"))
	require.NoError(t, m.Remove("a"), "Remove must be idempotent")
	assert.Equal(t, "127.0.1.1", ensure("c"))
	states, err := m.List()
	require.NoError(t, err)
	require.Len(t, states, 2)
	assert.Equal(t, []string{"b", "c"}, []string{states[0].Name, states[1].Name})
}

func TestManager_RetriesFailedListen(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	errInUse := errors.New("address already in use")
	listenErrors := map[uint16]error{port + 1: errInUse}
	config := Config{
		Pool: addresses("127.0.1.3"),
		Listen: func(_ context.Context, addr netip.AddrPort) (net.Listener, error) {
			if err := listenErrors[addr.Port()]; err != nil {
				return nil, err
			}
			return net.Listen("tcp", addr.String())
		},
	}
	m := newTestManager(t, config)
	spec := Spec{Name: "a", Ports: []uint16{port, port + 1}}
	_, err := m.Ensure(t.Context(), spec)
	require.ErrorIs(t, err, errInUse)
	require.ErrorContains(t, err, "for load balancer a")

	delete(listenErrors, port+1)
	_, err = m.Ensure(t.Context(), spec)
	require.NoError(t, err, "the failed attempt must have released the first port")
}

func TestManager_ResumesAfterRestart(t *testing.T) {
	t.Parallel()
	config := Config{State: t.TempDir(), Pool: addresses("127.0.1.4")}
	port := freePort(t)
	newServer(t, "127.0.1.5", port)
	old := newTestManager(t, config)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- old.Run(ctx) }()
	_, err := old.Ensure(ctx, Spec{Name: "a", Ports: []uint16{port}, Backends: addresses("127.0.1.5")})
	require.NoError(t, err)
	waitForGreeting(t, "127.0.1.4", port, "127.0.1.5")

	cancel()
	require.NoError(t, <-done)
	_, err = net.Dial("tcp", target("127.0.1.4", port))
	require.Error(t, err, "the listener must be closed")

	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	go func() { done <- newTestManager(t, config).Run(ctx) }()
	waitForGreeting(t, "127.0.1.4", port, "127.0.1.5")
	cancel()
	require.NoError(t, <-done)
}

func TestManager_ReplacesChangedPorts(t *testing.T) {
	t.Parallel()
	m := newTestManager(t, Config{Pool: addresses("127.0.1.6")})
	first, second := freePort(t), freePort(t)
	for _, port := range []uint16{first, second} {
		newServer(t, "127.0.1.7", port)
		_, err := m.Ensure(t.Context(), Spec{Name: "a", Ports: []uint16{port}, Backends: addresses("127.0.1.7")})
		require.NoError(t, err)
		waitForGreeting(t, "127.0.1.6", port, "127.0.1.7")
	}
	_, err := net.Dial("tcp", target("127.0.1.6", first))
	require.Error(t, err)
}

// newTestManager returns a Manager with fast health checks. By default it listens in the current network namespace.
func newTestManager(t *testing.T, config Config) *Manager {
	t.Helper()
	if config.State == "" {
		config.State = t.TempDir()
	}
	if config.Listen == nil {
		config.Listen = func(ctx context.Context, addr netip.AddrPort) (net.Listener, error) {
			return (&net.ListenConfig{}).Listen(ctx, "tcp", addr.String())
		}
	}
	config.Interval = 50 * time.Millisecond
	m := NewManager(config)
	t.Cleanup(func() {
		states, err := m.List()
		assert.NoError(t, err)
		for _, state := range states {
			m.closeFrontends(state.Name)
		}
	})
	return m
}

func addresses(texts ...string) []netip.Addr {
	parsed := make([]netip.Addr, 0, len(texts))
	for _, text := range texts {
		parsed = append(parsed, netip.MustParseAddr(text))
	}
	return parsed
}

func target(address string, port uint16) string {
	return netip.AddrPortFrom(netip.MustParseAddr(address), port).String()
}

// freePort returns an unused TCP port.
func freePort(t *testing.T) uint16 {
	t.Helper()
	listener, err := net.Listen("tcp", "0.0.0.0:0")
	require.NoError(t, err)
	defer listener.Close()
	return netip.MustParseAddrPort(listener.Addr().String()).Port()
}
