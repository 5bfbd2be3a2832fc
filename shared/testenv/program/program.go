// SPDX-License-Identifier: Apache-2.0

// Package program runs a provider's manager against the API server from package testenv, and benchmarks it with a fleet
// of clusters.
package program

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// startTimeout is long so that tests do not fail on a busy machine.
const startTimeout = time.Minute

// Program is a provider's manager with an admin kubeconfig and its own ports.
type Program struct {
	provider        manager.Provider
	environment     *testenv.Environment
	kubeconfig      string
	health, metrics string
	arguments       []string
	binary          string
	process         int
	stop            func()
}

// New prepares a manager without starting it. arguments contains the provider-specific flags.
func New(
	t testing.TB, environment *testenv.Environment, provider manager.Provider, arguments ...string,
) *Program {
	t.Helper()
	testenv.RequireAPIServer(t)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, environment.Kubeconfig(), 0o600))
	health, metrics := freeAddress(t), freeAddress(t)
	return &Program{
		provider: provider, environment: environment, kubeconfig: kubeconfig, health: health, metrics: metrics,
		arguments: append([]string{
			"--insecure-diagnostics", "--diagnostics-address=" + metrics, "--health-addr=" + health,
			"--webhook-cert-dir=" + environment.Webhooks.LocalServingCertDir,
			"--webhook-port=" + strconv.Itoa(environment.Webhooks.LocalServingPort), "--v=0",
			"--profiler-address=" + os.Getenv("PROFILER"),
		}, arguments...),
	}
}

// OwnedBy sets the provider label on the provider's CRDs.
func (p *Program) OwnedBy(t testing.TB, label string) {
	t.Helper()
	for _, crd := range p.provider.CRDs {
		_, group, _ := strings.Cut(crd.Name, ".")
		p.environment.LabelCRDs(t, group, label)
	}
}

// Run runs the manager in this process and returns a function that stops it and waits for it to exit. It sets an
// environment variable, so the test cannot be parallel.
func (p *Program) Run(t *testing.T, main func(ctx context.Context, arguments []string) error) (stop func()) {
	t.Helper()
	t.Setenv("KUBECONFIG", p.kubeconfig)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- main(ctx, p.arguments) }()
	return func() {
		cancel()
		assert.NoError(t, <-done)
	}
}

// Start builds the main package in dir and runs it until the test ends. It uses a separate process so that memory can
// be measured.
func (p *Program) Start(t testing.TB, dir string) {
	t.Helper()
	p.OwnedBy(t, p.provider.Label)
	p.binary = filepath.Join(t.TempDir(), "manager")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", p.binary, ".")
	build.Dir = dir
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
	p.Restart(t)
}

// StartPeer runs a second manager with additional arguments. The API server does not call its webhooks.
func (p *Program) StartPeer(t testing.TB, arguments ...string) *Program {
	t.Helper()
	peer := *p
	peer.health, peer.metrics, peer.stop = freeAddress(t), freeAddress(t), nil
	_, port, _ := strings.Cut(freeAddress(t), ":")
	peer.arguments = slices.Concat(p.arguments, arguments,
		[]string{"--diagnostics-address=" + peer.metrics, "--health-addr=" + peer.health, "--webhook-port=" + port})
	peer.Restart(t)
	return &peer
}

// Stop shuts down the process that Start has started, if it is running.
func (p *Program) Stop() {
	if p.stop != nil {
		p.stop()
	}
}

// Restart replaces the process that Start has started, and waits until the new one is ready.
func (p *Program) Restart(t testing.TB) {
	t.Helper()
	p.Stop()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	command := exec.CommandContext(context.WithoutCancel(t.Context()), p.binary, p.arguments...)
	command.Env = append(os.Environ(), "KUBECONFIG="+p.kubeconfig, "GOGC=")
	command.Stdout, command.Stderr = log, log
	require.NoError(t, command.Start())
	p.process = command.Process.Pid
	p.stop = sync.OnceFunc(func() {
		assert.NoError(t, command.Process.Signal(os.Interrupt))
		assert.NoError(t, command.Wait())
		assert.NoError(t, log.Close())
		if t.Failed() {
			t.Logf("the end of the program's log:\n%s", tail(t, log.Name()))
		}
	})
	t.Cleanup(p.stop)
	p.WaitForStatus(t, "/readyz", http.StatusOK)
}

// WaitForStatus waits until /healthz or /readyz returns the given HTTP status.
func (p *Program) WaitForStatus(t testing.TB, path string, status int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+p.health+path, http.NoBody)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer func() { _ = response.Body.Close() }()
		return response.StatusCode == status
	}, startTimeout, 50*time.Millisecond, "%s did not return %d", path, status)
}

func freeAddress(t testing.TB) string {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	return listener.Addr().String()
}

// tail returns the last 2 KiB of a file.
func tail(t testing.TB, path string) []byte {
	t.Helper()
	const maxBytes = 2 << 10
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return text[max(0, len(text)-maxBytes):]
}
