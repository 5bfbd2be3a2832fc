// SPDX-License-Identifier: Apache-2.0

package report_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/health"
)

const (
	available         = controlplanev1.AvailableCondition
	componentsHealthy = controlplanev1.ControlPlaneComponentsHealthyCondition
	endpointReady     = controlplanev1.EndpointReadyCondition
	konnectivity      = controlplanev1.KonnectivityReachableCondition
)

func timeOut(s *states.Snapshot) { s.Probe.StatusCode, s.Probe.Message = 0, "the request timed out" }

func TestStatus_Available(t *testing.T) {
	t.Parallel()
	const failure = "kube-controller-manager keeps exiting"
	// afterFailure reports a failed component, and then observes another status.
	afterFailure := func(status health.Status) func(*states.Snapshot) {
		return func(s *states.Snapshot) {
			s.Probe.Health.Failure = failure
			s.Advance().Expect(states.False(available, failure))
			s.Probe.Health = status
		}
	}
	states.Run(t, map[string]states.Case{
		"ComponentFailureOutlastsManagerRestart": {
			Change: afterFailure(health.Status{}), Conditions: []states.Condition{states.False(available, failure)},
		},
		"AgentsDisconnected": {
			Change:     afterFailure(health.Status{Verified: true, Agents: health.AgentsDisconnected}),
			Conditions: []states.Condition{states.True(available), states.False(konnectivity, states.Address+":30132")},
		},
		"AgentsWaiting": {
			Change:     afterFailure(health.Status{Verified: true, Agents: health.AgentsWaiting}),
			Conditions: []states.Condition{states.True(available), states.True(konnectivity)},
		},
		"ComponentsRestarting": {
			Change:     func(s *states.Snapshot) { s.Probe.Restarting = true },
			Conditions: []states.Condition{states.False(available, "Waiting for the scheduler")},
		},
		"EtcdNotReady": {
			Change:     (*states.Snapshot).LoseQuorum,
			Conditions: []states.Condition{states.False(available, "Waiting for etcd to become ready")},
		},
		"EndpointUnreachable": {
			Change: timeOut,
			Conditions: []states.Condition{
				states.False(endpointReady, "https://10.211.0.200:30443: the request timed out"), states.False(available),
			},
		},
		"Recovered": {
			Change: func(s *states.Snapshot) {
				healthy := s.Probe
				timeOut(s)
				s.SetReady(s.Member(0).Pod, corev1.ConditionFalse)
				s.Advance().Expect(states.False(available))
				s.Probe = healthy
				s.RunEtcd()
			},
			Conditions: []states.Condition{states.True(available)},
		},
		"AddressLostWithDeletedService": {
			Change: func(s *states.Snapshot) {
				timeOut(s)
				s.Service = nil
				s.Advance()
			},
			Conditions: []states.Condition{states.False(endpointReady, "release "+states.Address)},
		},
		"PausedByUnpreparedMove": { // clusterctl leaves the Cluster paused if the move remains blocked.
			Change: func(s *states.Snapshot) {
				assert.Contains(t, s.ControlPlane.Annotations, "clusterctl.cluster.x-k8s.io/block-move")
				s.Cluster.PauseCauses = []string{"paused"}
			},
			Conditions: []states.Condition{states.True(controlplanev1.PausedCondition, "prepare the move first")},
		},
	})
}

func TestStatus_KeepsInitializationAndVersionWithoutReadyPod(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	s.SetReady(&s.K0s.Pods[0], corev1.ConditionFalse)
	s.Probe = state.Probe{}
	result := s.Advance().Expect(states.False(componentsHealthy))
	result.Expect(states.False(available, "Waiting for a control plane pod to become ready"))
	assert.True(t, s.ControlPlane.Initialized())
	assert.Equal(t, "v1.36.3+k0s.2", result.Status.Version)
}

func TestStatus_ScalingIgnoresSurgePod(t *testing.T) {
	t.Parallel()
	const up, down = controlplanev1.ScalingUpCondition, controlplanev1.ScalingDownCondition
	s := states.Available(t, "")
	assert.EqualValues(t, 1, *s.Decide().Expect(states.False(up), states.False(down)).Status.Replicas)
	s.AddK0sPod("second", corev1.ConditionTrue)
	assert.EqualValues(t, 2, *s.Decide().Expect(states.False(up), states.True(down)).Status.Replicas)
	s.RunK0s()
	s.SetSpec("controlPlaneFlags: [--debug]")
	s.Advance()
	s.AddK0sPod("surge", corev1.ConditionFalse)
	assert.EqualValues(t, 2, *s.Decide().Expect(states.False(up), states.False(down)).Status.Replicas)
	s.K0s.Pods = nil
	assert.Zero(t, *s.Decide().Expect(states.True(up), states.False(down)).Status.Replicas)
}

func TestStatus_VersionUsesSpecNotation(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ version, image, want string }{
		"WithBuild":          {version: "v1.36.3+k0s.2", want: "v1.36.3+k0s.2"},
		"WithoutBuild":       {version: "v1.36.3+k0s", want: "v1.36.3+k0s"},
		"Plain":              {version: "v1.36.3", want: "v1.36.3"},
		"ImageTagNotation":   {version: "v1.36.3-k0s.2", want: "v1.36.3-k0s.2"},
		"ImageBuildOmitted":  {version: "v1.36.3+k0s", image: "example.org/k0s:v1.36.3-k0s.2", want: "v1.36.3+k0s"},
		"ImageBuildReported": {version: "v1.36.3+k0s.1", image: "example.org/k0s:v1.36.3-k0s.2", want: "v1.36.3+k0s.2"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, fmt.Sprintf("{version: %q, image: %q}", tc.version, tc.image))
			assert.Equal(t, tc.want, s.ControlPlane.Status.Version)
		})
	}
}
