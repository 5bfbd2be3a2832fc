// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/app"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

// BenchmarkFleetRestart creates 1,000 control planes concurrently and then restarts the manager, in the environment of
// BenchmarkFleet. Another control plane fails repeatedly. See [program.Program.MeasureRestart] for the metrics.
func BenchmarkFleetRestart(b *testing.B) {
	provider, err := app.Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider, "--pod-image=example.org/manager:v1")
	manager.Start(b, "../..")
	for b.Loop() {
		f := &fleet{size: program.FleetSize(b, 1000), client: env.CachedClient(b)}
		failing := f.add(b, f.serveAPI)
		f.waitFor(b, failing, controlplanev1.AvailableCondition, metav1.ConditionTrue)
		manager.MeasureRestart(b, burst{f}, idlePeriod, f.outage(b, failing))
	}
}

// burst is a fleet whose control planes are created as fast as the API server accepts them.
type burst struct{ *fleet }

func (f burst) Create(b *testing.B) {
	b.Helper()
	const clients = 20
	f.healthy = make([]client.ObjectKey, f.size)
	var running sync.WaitGroup
	for first := range clients {
		running.Go(func() {
			for i := first; i < f.size; i += clients {
				f.healthy[i] = f.add(b, f.serveAPI)
			}
		})
	}
	running.Wait()
}

// outage makes the API server abort all requests while its pod remains ready, so only a probe detects the failure.
func (f *fleet) outage(t testing.TB, key client.ObjectKey) program.Outage {
	t.Helper()
	stored, _ := f.servers.Load(key)
	server := stored.(*k0scluster.Server)
	return func(during func()) time.Duration {
		server.Open(false)
		failed := time.Now()
		during()
		f.waitFor(t, key, controlplanev1.AvailableCondition, metav1.ConditionFalse)
		took := time.Since(failed)
		server.Open(true)
		f.waitFor(t, key, controlplanev1.AvailableCondition, metav1.ConditionTrue)
		return took
	}
}

func (f *fleet) waitFor(t testing.TB, key client.ObjectKey, condition string, want metav1.ConditionStatus) {
	t.Helper()
	timeout := 2*time.Minute + time.Duration(f.size)*time.Second
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Empty(c, f.mismatch(t, key, condition, want), "%s should be %s", condition, want)
	}, timeout, 200*time.Millisecond)
}
