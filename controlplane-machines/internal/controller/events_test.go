// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func (f *fixture) events() []string {
	f.t.Helper()
	return testenv.Events(f.t, env.Client, f.controlPlane)
}

// eventReasons returns the reasons of the Events that mention name, oldest first.
func (f *fixture) eventReasons(name string) []string {
	f.t.Helper()
	var reasons []string
	for _, event := range f.events() {
		if reason, message, _ := strings.Cut(event, ": "); strings.Contains(message, name) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

func TestEvents_RecordCreationRolloutAndDeletion(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	old := f.names()[0]
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = "v1.36.4+k0s.0" })
	f.until("the Machine is replaced", func() bool { return !slices.Contains(f.names(), old) })
	names := strings.NewReplacer(old, "tiger-old", f.settled().names()[0], "tiger-new")
	f.deleteControlPlane()

	events := f.events()
	testenv.Golden(t, "testdata/rollout-events.txt", []byte(names.Replace(strings.Join(events, "\n")+"\n")))
	require.Len(t, f.logs, len(events), "each Event has one log line")
	for i, reason := range f.eventReasons("") {
		assert.Contains(t, f.logs[i], `"reason"="`+reason+`"`)
	}
}

func TestEvents_RecordEvictionOfFailedMember(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	failed := f.names()[0]
	f.double.Kill(failed)
	f.remove(failed)
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), failed) })
	assert.Equal(t, []string{
		"MachineCreated", "ControllerJoined",
		"EtcdMemberRemovalRequested", "EtcdMemberEvicted", "K0sObjectsDeleted", "MachineReleased",
	}, f.eventReasons(failed))
}

func TestEvents_RecordKubeconfigRenewal(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.clock.Step(280 * 24 * time.Hour)
	assert.Equal(t, []string{"KubeconfigCreated", "KubeconfigRenewed"}, f.settled().eventReasons("tiger-kubeconfig"))
}

func TestEvents_HealthyClusterEmitsNone(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	before := f.events()
	f.logs = nil
	for range 40 { // Longer than the maintenance interval.
		f.step()
	}
	f.assertIdleAcrossRestart()
	assert.Equal(t, before, f.events())
	assert.Empty(t, f.logs)
}
