// SPDX-License-Identifier: Apache-2.0

package prober_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/etcddb"
)

// A full database may be the reason why the API server is down.
func TestProber_ProbesEtcdWithoutAPIServer(t *testing.T) {
	t.Parallel()
	var alarm atomic.Value
	var requests atomic.Int32
	alarm.Store(`{"alarm":"NOSPACE","full":90}`)
	sidecar := httptest.NewServer(http.HandlerFunc(func(f http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = f.Write([]byte(alarm.Load().(string)))
	}))
	t.Cleanup(sidecar.Close)
	probes, queue := startProber(t)
	target := prober.Target{
		ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "tiger"}, Etcd: []string{sidecar.Listener.Addr().String()},
	}
	probeUntil := func(done func() bool) {
		t.Helper()
		require.Eventually(t, func() bool {
			probes.ProbeNow(target.ControlPlane)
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

	assert.Equal(t, state.Probe{Pending: true}, probes.Latest(target))
	waitForEnqueue()
	assert.Equal(
		t,
		state.Probe{Pending: true, Etcd: etcd.Report{Alarm: etcddb.AlarmNoSpace, FullPercent: 90}},
		probes.Latest(target),
	)

	alarm.Store(`no report`)
	before := requests.Load()
	require.Eventually(t, func() bool { return requests.Load() > before }, watchTimeout, 10*time.Millisecond)
	probeUntil(func() bool { return requests.Load() > before+1 }) // The result of the previous probe is then stored.
	assert.Equal(t, etcddb.AlarmNoSpace, probes.Latest(target).Etcd.Alarm)
	alarm.Store(`{}`)
	probeUntil(func() bool { return queue.Len() > 0 })
	waitForEnqueue()
	assert.Equal(t, state.Probe{Pending: true}, probes.Latest(target))
}
