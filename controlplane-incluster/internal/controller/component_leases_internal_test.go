// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func TestLeases_DetectStoppedComponent(t *testing.T) {
	t.Parallel()
	now := time.Now()
	settings := controlplanev1.ControlPlaneSettings{}
	both := leaderElectedComponents(settings)
	assert.Equal(t, []string{"kube-controller-manager", "kube-scheduler"}, both)
	settings.ControlPlaneFlags = []string{"--disable-components=kube-controller-manager"}
	assert.Equal(t, []string{"kube-scheduler"}, leaderElectedComponents(settings))
	settings.K0sConfig.Raw = []byte(`{"spec":{"scheduler":{"extraArgs":{"leader-elect":"false"}}}}`)
	assert.Empty(t, leaderElectedComponents(settings), "leader election is disabled")
	renewals := map[string]string{"kube-controller-manager": "1", "kube-scheduler": "1"}

	seen, recheck := leases(nil).observe(now, time.Time{}, both, renewals)
	assert.False(t, recheck)
	now, renewals["kube-scheduler"] = now.Add(probeInterval), "2"
	seen, recheck = seen.observe(now, time.Time{}, both, renewals)
	assert.True(t, recheck)
	assert.Empty(t, seen.stopped(now))

	now, renewals["kube-scheduler"] = now.Add(leaseRecheckInterval), "3"
	seen, recheck = seen.observe(now, time.Time{}, both, renewals)
	assert.False(t, recheck, "an expired lease needs no recheck")
	assert.Equal(t, "kube-controller-manager", seen.stopped(now))

	now, renewals["kube-controller-manager"] = now.Add(leaseRecheckInterval), "2"
	seen, _ = seen.observe(now, time.Time{}, both, renewals)
	assert.Empty(t, seen.stopped(now))

	seen, _ = leases(nil).observe(now, time.Time{}, both, nil)
	assert.Equal(
		t,
		"kube-controller-manager and kube-scheduler",
		seen.stopped(now.Add(leaseTimeout)),
		"a missing lease counts as stopped",
	)
}

// The controller manager keeps the longer timeout, because it waits for its previous lease to expire.
func TestLeases_DetectSchedulerSoonerAfterConfigChange(t *testing.T) {
	t.Parallel()
	changed, both := time.Now(), leaderElectedComponents(controlplanev1.ControlPlaneSettings{})
	seen, _ := leases(nil).observe(changed, changed, both, nil)
	assert.Empty(t, seen.stopped(changed.Add(schedulerRestartTimeout-time.Second)))
	assert.Equal(t, scheduler, seen.stopped(changed.Add(schedulerRestartTimeout)))

	reverted := changed.Add(schedulerRestartTimeout)
	seen, _ = seen.observe(reverted, reverted, both, nil)
	assert.Equal(t, scheduler, seen.stopped(reverted), "a second change must not extend the deadline")

	later := reverted.Add(fastProbePeriod)
	seen, _ = seen.observe(later, reverted, both, map[string]string{"kube-controller-manager": "1", scheduler: "1"})
	assert.Empty(t, seen.stopped(later.Add(schedulerRestartTimeout)), "the normal timeout applies again")
}
