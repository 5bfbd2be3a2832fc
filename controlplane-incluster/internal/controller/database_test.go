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
)

// TestDatabaseIsAsked while no API server answers, too: a full database may be why. An answer that is new wakes the control
// plane, and one that stays away changes nothing.
func TestDatabaseIsAsked(t *testing.T) {
	t.Parallel()
	alarm := atomic.Value{}
	alarm.Store(`{"alarm":"NOSPACE","full":90}`)
	helper := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(alarm.Load().(string)))
	}))
	t.Cleanup(helper.Close)
	clusters, queue := startClusters(t)
	access := controller.Access{
		ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "tiger"}, Etcd: []string{helper.Listener.Addr().String()},
	}
	woken := func() {
		t.Helper()
		require.Eventually(t, func() bool { return queue.Len() > 0 }, 20*time.Second, 10*time.Millisecond)
		request, _ := queue.Get()
		queue.Done(request)
		assert.Equal(t, access.ControlPlane, request.NamespacedName)
	}

	assert.Equal(t, controller.Answer{Awaited: true}, clusters.Answer(access))
	woken()
	assert.Equal(
		t,
		controller.Answer{Awaited: true, Etcd: etcd.Report{Alarm: etcd.AlarmNoSpace, FullPercent: 90}},
		clusters.Answer(access),
	)

	alarm.Store(`no report`)
	time.Sleep(2 * time.Second)
	assert.Equal(t, etcd.AlarmNoSpace, clusters.Answer(access).Etcd.Alarm)
	alarm.Store(`{}`)
	woken()
	assert.Equal(t, controller.Answer{Awaited: true}, clusters.Answer(access))
}
