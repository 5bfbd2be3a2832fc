// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// A full database may be the reason why the API server is down.
func TestProber_ProbesEtcdWithoutAPIServer(t *testing.T) {
	t.Parallel()
	var alarm atomic.Value
	var probes atomic.Int32
	alarm.Store(`{"alarm":"NOSPACE","full":90}`)
	sidecar := httptest.NewServer(http.HandlerFunc(func(f http.ResponseWriter, _ *http.Request) {
		probes.Add(1)
		_, _ = f.Write([]byte(alarm.Load().(string)))
	}))
	t.Cleanup(sidecar.Close)
	prober, queue := startProber(t)
	target := controller.ProbeTarget{
		ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "tiger"}, Etcd: []string{sidecar.Listener.Addr().String()},
	}
	probeUntil := func(done func() bool) {
		t.Helper()
		require.Eventually(t, func() bool {
			prober.ProbeNow(target.ControlPlane)
			return done()
		}, watchTimeout, 10*time.Millisecond)
	}
	waitForEnqueue := func() {
		t.Helper()
		require.Eventually(t, func() bool { return queue.Len() > 0 }, watchTimeout, 10*time.Millisecond)
		request, _ := queue.Get()
		queue.Done(request)
		assert.Equal(t, target.ControlPlane, request.NamespacedName)
	}

	assert.Equal(t, state.Probe{Pending: true}, prober.Latest(target))
	waitForEnqueue()
	assert.Equal(
		t,
		state.Probe{Pending: true, Etcd: etcd.Report{Alarm: etcd.AlarmNoSpace, FullPercent: 90}},
		prober.Latest(target),
	)

	alarm.Store(`no report`)
	before := probes.Load()
	require.Eventually(t, func() bool { return probes.Load() > before }, watchTimeout, 10*time.Millisecond)
	probeUntil(func() bool { return probes.Load() > before+1 }) // The result of the previous probe is then stored.
	assert.Equal(t, etcd.AlarmNoSpace, prober.Latest(target).Etcd.Alarm)
	alarm.Store(`{}`)
	probeUntil(func() bool { return queue.Len() > 0 })
	waitForEnqueue()
	assert.Equal(t, state.Probe{Pending: true}, prober.Latest(target))
}
