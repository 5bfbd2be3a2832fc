// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

func TestDecide_InPlace(t *testing.T) {
	t.Parallel()
	target, err := k0sversion.Parse("v1.36.3")
	require.NoError(t, err)
	updatable := func(s *state.State) {
		allOutdated(s)
		s.Updates.Observed, s.Updates.Release, s.Updates.StageTimeout = true, target, time.Hour
		for i := range s.Machines {
			s.Machines[i].InPlace = true
			s.Machines[i].Update = state.Update{Arch: "amd64", Checksum: state.Checksum{SHA256: "sum"}}
		}
	}
	restarted := func(ago time.Duration, do ...func(*state.Machine)) change {
		return machine("cp-1", append(do, func(m *state.Machine) {
			m.Version, m.Update.Node.Ready = target, true
			m.Update.Record = records.Update{
				Progress: autopilot.Progress{ID: "id", Stage: autopilot.Restart, Since: now.Add(-ago)},
				Version:  target, NodeWasReady: true,
			}
		})...)
	}
	failsCheck := func(m *state.Machine) { m.HealthCheckFailure = "NotReady" }
	for name, test := range map[string]struct {
		change  change
		kind    decide.Kind
		message string
	}{
		"Oldest":       {externalStorage, decide.StartUpdate, "cp-1"},
		"ScalesFirst":  {withReplicas(5), decide.Create, "to scale up"},
		"TwoVoters":    {func(s *state.State) { s.Machines, s.Replicas = s.Machines[:2], 2 }, decide.Wait, "lose quorum"},
		"UpdateConfig": {func(s *state.State) { s.Updates.UpdateConfig = "auto" }, decide.Wait, "UpdateConfig auto"},
		"WorkerPlan":   {func(s *state.State) { s.Updates.Plan.Target.Role = autopilot.Workers }, decide.Wait, "of worker"},
		"Cordoned":     {machine("cp-1", func(m *state.Machine) { m.Update.Node.Cordoned = true }), decide.Wait, "cordoned"},
		"ForeignSignal": {
			machine("cp-3", func(m *state.Machine) { m.Update.Signal.Stage = autopilot.Downloading }),
			decide.Wait, "Another autopilot Plan is updating Machine cp-3",
		},
		"SchedulerFailsAfterUpdate": {func(s *state.State) {
			s.ComponentFailure, s.Machines[0].Outdated, s.Machines[0].InPlace = "kube-scheduler exits", nil, false
		}, decide.Wait, "kube-scheduler exits"},
		"RewoundSignal": {restarted(0, func(m *state.Machine) {
			m.Update.Signal = autopilot.Signal{PlanID: "id", Stage: autopilot.Downloading}
		}), decide.Wait, "stage Restart"},
		"ForgedSignal": {machine("cp-1", func(m *state.Machine) {
			m.InPlace, m.Outdated = false, nil
			m.Update.Signal = autopilot.Signal{PlanID: autopilot.IDPrefix, Stage: autopilot.Completed}
		}), decide.RemoveSignal, "not being updated"},
		"DeletionDuringRestart": {func(s *state.State) {
			restarted(0)(s)
			s.Machines[0].Version = k0sversion.Version{}
			drained(&s.Machines[1])
			assert.Contains(t, decide.DeletionStep(s, &s.Machines[1]).Message, "cp-1 does not count")
		}, decide.Wait, "stage Restart"},
		"OldKubelet": {restarted(0), decide.Wait, "stage Restart"},
		"NewKubelet": {
			restarted(0, func(m *state.Machine) { m.Update.Node.Kubelet = target }), decide.EndUpdate, "Updated",
		},
		"DownAfterDeadline":         {restarted(time.Hour, unhealthyMember), decide.Wait, "kubectl delete machine cp-1"},
		"HealthCheckBeforeDeadline": {restarted(0, unhealthyMember, failsCheck), decide.Wait, "stage Restart"},
		"HealthCheckAfterDeadline":  {restarted(time.Hour, unhealthyMember, failsCheck), decide.Delete, "Remediating"},
	} {
		action := decide.Decide(new(healthyState(3, updatable, test.change)))
		assert.Equal(t, test.kind, action.Kind, name)
		assert.Contains(t, action.Message, test.message, name)
	}
}
