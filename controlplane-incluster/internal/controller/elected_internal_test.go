// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// TestStopped: a component whose lease stays as it was does not run, and one look alone proves nothing.
func TestStopped(t *testing.T) {
	t.Parallel()
	now := time.Now()
	settings := controlplanev1.ControlPlaneSettings{}
	both := electedComponents(settings)
	assert.Equal(t, []string{"kube-controller-manager", "kube-scheduler"}, both)
	settings.ControlPlaneFlags = []string{"--disable-components=kube-controller-manager"}
	assert.Equal(t, []string{"kube-scheduler"}, electedComponents(settings))
	settings.K0sConfig.Raw = []byte(`{"spec":{"scheduler":{"extraArgs":{"leader-elect":"false"}}}}`)
	assert.Empty(t, electedComponents(settings), "it needs no lease")
	renewals := map[string]string{"kube-controller-manager": "1", "kube-scheduler": "1"}

	seen, doubtful := elected(nil).look(now, time.Time{}, both, renewals)
	assert.False(t, doubtful)
	now, renewals["kube-scheduler"] = now.Add(restPeriod), "2"
	seen, doubtful = seen.look(now, time.Time{}, both, renewals)
	assert.True(t, doubtful)
	assert.Empty(t, seen.stopped(now))

	now, renewals["kube-scheduler"] = now.Add(doubtPause), "3"
	seen, doubtful = seen.look(now, time.Time{}, both, renewals)
	assert.False(t, doubtful, "it is certain")
	assert.Equal(t, "kube-controller-manager", seen.stopped(now))

	now, renewals["kube-controller-manager"] = now.Add(doubtPause), "2"
	seen, _ = seen.look(now, time.Time{}, both, renewals)
	assert.Empty(t, seen.stopped(now))

	seen, _ = elected(nil).look(now, time.Time{}, both, nil)
	assert.Equal(t, "kube-controller-manager and kube-scheduler", seen.stopped(now.Add(leaseLife)), "they never ran")
}

// TestStoppedByAChange: a scheduler that does not come back with other settings is told sooner. The controller manager waits for
// its own old lease, also when all is well.
func TestStoppedByAChange(t *testing.T) {
	t.Parallel()
	changed, both := time.Now(), electedComponents(controlplanev1.ControlPlaneSettings{})
	seen, _ := elected(nil).look(changed, changed, both, nil)
	assert.Empty(t, seen.stopped(changed.Add(restartLife-time.Second)))
	assert.Equal(t, scheduler, seen.stopped(changed.Add(restartLife)))

	back := changed.Add(restartLife)
	seen, _ = seen.look(back, back, both, nil)
	assert.Equal(t, scheduler, seen.stopped(back), "taking the change back is no proof that it runs")

	later := back.Add(watchTime)
	seen, _ = seen.look(later, back, both, map[string]string{"kube-controller-manager": "1", scheduler: "1"})
	assert.Empty(t, seen.stopped(later.Add(restartLife)), "by then its pod may be what has gone")
}
