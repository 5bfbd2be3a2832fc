// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package soak runs the robustness test, which docs/robustness.md describes.
package soak

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/soak"
)

// recoveryTimeout is generous, because the test checks safety and recovery instead of speed.
const recoveryTimeout = 25 * time.Minute

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

// controlPlane is the system under test.
type controlPlane interface {
	// inject causes a fault and reverts it. It is called concurrently.
	inject(t *testing.T, fault soak.Fault)
	// waitForRecovery waits for three healthy, up-to-date members without changing the control plane.
	waitForRecovery(t *testing.T)
}

// runFaults injects rounds of faults for SOAK_DURATION, and waits for recovery after each round.
func runFaults(t *testing.T, cluster framework.Cluster, target controlPlane) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("SOAK_DURATION"), "30m"))
	require.NoError(t, err, "SOAK_DURATION must be a duration such as 30m")
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SOAK_SEED"), strconv.FormatInt(time.Now().Unix(), 10)), 10, 64)
	require.NoError(t, err, "SOAK_SEED must be a nonnegative integer")
	logf(t, "SOAK_SEED=%d SOAK_DURATION=%s", seed, duration)

	counts := map[soak.Kind]int{}
	defer func() { t.Logf("Faults: %v", counts) }()
	withClients(t, cluster, func() {
		deadline := time.Now().Add(duration)
		for round := uint64(1); time.Now().Before(deadline) && !t.Failed(); round++ {
			var running sync.WaitGroup
			for _, fault := range soak.Round(seed, round) {
				if fault.Start > time.Until(deadline) {
					time.Sleep(time.Until(deadline))
					break
				}
				counts[fault.Kind]++
				running.Go(func() {
					time.Sleep(fault.Start)
					t.Run(fmt.Sprintf("%d-%s", round, fault.Kind), func(t *testing.T) {
						logf(t, "%s started", fault.Kind)
						target.inject(t, fault)
						logf(t, "%s finished", fault.Kind)
					})
				})
			}
			running.Wait()
			reverted := time.Now()
			target.waitForRecovery(t)
			logf(t, "Recovered %.0f s after round %d", time.Since(reverted).Seconds(), round)
		}
	})
	require.NotEmpty(t, counts, "SOAK_DURATION is too short for the first fault")
}

// withClients calls do while the clients run. It checks and reports their history even if do fails.
func withClients(t *testing.T, cluster framework.Cluster, do func()) (history soak.History) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfigOf(t, cluster))
	require.NoError(t, err)
	var clients *soak.Clients
	framework.Eventually(t, 2*time.Minute, func() error {
		clients, err = soak.Start(t.Context(), config)
		return err
	})
	t.Cleanup(func() {
		if t.Failed() {
			dir := filepath.Join(cmp.Or(os.Getenv("OUT"), filepath.Join(lab.Paths.Repo, "dist")), "soak", t.Name())
			require.NoError(t, history.Save(dir))
			t.Logf("Saved the history in %s", dir)
		}
	})
	defer func() {
		history, err = clients.Stop(t.Context())
		assert.NoError(t, err)
		for _, outage := range history.Outages(10 * time.Second) {
			t.Logf("Outage of %.0f s from %s", outage.Duration.Seconds(), history.Start.Add(outage.Start).Format(time.TimeOnly))
		}
		t.Logf("Operations in %s: %s", history.Duration.Round(time.Second), history.Summary())
		if assert.NoError(t, history.Check()) {
			t.Log("The history is linearizable, and the watches have no gaps")
		}
	}()
	do()
	return history
}

func kubeconfigOf(t *testing.T, cluster framework.Cluster) string {
	content := cluster.Lab().
		Kubectl(t, "get", "secret", cluster.Name+"-kubeconfig", "--template={{base64decode .data.value}}")
	file := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

// kubectl is the path of a kubeconfig with which to run kubectl.
type kubectl string

func (k kubectl) run(ctx context.Context, args ...string) (string, error) {
	return command.Output(ctx, lab.Paths.Kubernetes("kubectl"),
		append([]string{"--kubeconfig=" + string(k), "--request-timeout=30s"}, args...)...)
}

// retry runs kubectl until it succeeds, because other faults interrupt API servers and webhooks.
func (k kubectl) retry(t *testing.T, args ...string) (output string) {
	framework.Eventually(t, recoveryTimeout, func() (err error) {
		output, err = k.run(context.WithoutCancel(t.Context()), args...)
		return err
	})
	return output
}

func logf(t *testing.T, format string, args ...any) {
	t.Helper()
	t.Log(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}
