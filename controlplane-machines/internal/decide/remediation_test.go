// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

func failsHealthCheck(m *state.Machine) { m.HealthCheckFailure = "Node does not report status" }

// defaultLimits applies the defaults of spec.remediation.
func defaultLimits(s *state.State) {
	s.Remediation.MaxRetry, s.Remediation.RetryPeriod, s.Remediation.MinHealthyPeriod = -1, -1, time.Hour
}

// remediated records a previous remediation.
func remediated(name string, ago time.Duration, retries int32) change {
	return func(s *state.State) {
		s.Remediation.Last = records.Remediation{Machine: name, Time: now.Add(-ago), Retries: retries}
	}
}

// replacement adds a Machine of the given age that has not joined and follows the given number of remediations.
func replacement(ago time.Duration, of int32) change {
	return machine("cp-9", started(state.Joining, ago), func(m *state.Machine) {
		m.Created, m.Replacements = now.Add(-ago), of
	})
}

func TestDecide_Remediation(t *testing.T) {
	t.Parallel()
	unhealthy := func(name string) decide.Action { return deletes(name, decide.ReasonUnhealthy) }
	runDecisions(t, map[string]decision{
		"HealthCheckFailed": {
			reason: "a MachineHealthCheck requests remediation", snapshot: healthyState(3, machine("cp-2", failsHealthCheck)),
			want: unhealthy("cp-2"), message: []string{"Remediating Machine cp-2: health check failed: Node does not"},
		},
		"LastMember": {
			reason:   "the hook keeps the machine until its replacement has joined",
			snapshot: healthyState(1, machine("cp-1", failsHealthCheck)),
			want:     unhealthy("cp-1"),
		},
		"FailedMemberFirst": {
			reason: "the healthy members have the data",
			snapshot: healthyState(
				5,
				machine("cp-1", failsHealthCheck),
				machine("cp-4", failsHealthCheck, unhealthyMember),
			),
			want: unhealthy("cp-4"),
		},
		"AnnotatedFirst": {
			reason: "the annotation takes precedence",
			snapshot: healthyState(5, machine("cp-4", failsHealthCheck, unhealthyMember),
				machine("cp-5", failsHealthCheck, func(m *state.Machine) { m.HasRemediateAnnotation = true })),
			want: unhealthy("cp-5"),
		},
		"OneAtATime": {
			reason:   "members leave one after the other",
			snapshot: healthyState(5, machine("cp-1", failsHealthCheck), machine("cp-4", draining)),
			want:     waits(decide.ReasonMachineDeleting),
		},
		"TooFew": {
			reason: "a healthy member is kept while a replica is missing",
			snapshot: healthyState(
				2,
				withReplicas(3),
				machine("cp-2", failsHealthCheck),
			),
			want: creates("", decide.ReasonScalingUp),
		},
		"TooFewAndDead": {
			reason:   "no Machine can join until the failed member is removed",
			snapshot: healthyState(2, withReplicas(3), machine("cp-2", failsHealthCheck, unhealthyMember)),
			want:     unhealthy("cp-2"),
		},
		"Unreachable": {
			reason:   "an unreachable cluster justifies no deletion",
			snapshot: healthyState(3, unreachable, machine("cp-2", failsHealthCheck)),
			want:     waits(decide.ReasonConnectionDown),
		},
		"FirstController": {
			reason:   "the cluster never responded",
			snapshot: uninitialized(machine("cp-1", started(state.First, time.Minute), failsHealthCheck)),
			want:     unhealthy("cp-1"),
		},
		"FirstControllerThatResponded": {
			reason: "the cluster may have data",
			snapshot: uninitialized(machine("cp-1", started(state.First, time.Minute), failsHealthCheck),
				func(s *state.State) { s.LastReachable = now.Add(-time.Second) }),
			want: waitsFor(decide.ReasonWaitingForInitialization, 14*time.Minute),
		},
		"FirstControllerWithNode": {
			reason: "a Node shows that the cluster was running",
			snapshot: uninitialized(machine("cp-1", started(state.First, time.Minute), failsHealthCheck,
				func(m *state.Machine) { m.HasNode = true })),
			want: waitsFor(decide.ReasonWaitingForInitialization, 14*time.Minute),
		},
		"FirstRetry": {
			reason: "the first retry delay of 15 minutes has passed",
			snapshot: healthyState(
				2,
				withReplicas(3),
				defaultLimits,
				remediated("cp-0", 17*time.Minute, 0),
				replacement(16*time.Minute, 1),
			),
			want: deletes("cp-9", decide.ReasonJoinTimedOut),
		},
		"SecondRetry": {
			reason: "the delay doubles with each retry",
			snapshot: healthyState(
				2,
				withReplicas(3),
				defaultLimits,
				remediated("cp-0", 17*time.Minute, 1),
				replacement(16*time.Minute, 2),
			),
			want:    waits(decide.ReasonMachineJoining),
			message: []string{"2 consecutive replacements have failed; the next retry is at 2030-06-01T12:13:00Z"},
		},
		"TooManyRetries": {
			reason: "the user has set a limit",
			snapshot: healthyState(2, withReplicas(3), defaultLimits, func(s *state.State) { s.Remediation.MaxRetry = 1 },
				remediated("cp-0", 48*time.Hour, 1), replacement(47*time.Hour, 2)),
			want: waits(
				decide.ReasonMachineJoining,
			),
			message: []string{"maxRetry is reached", "kubectl delete machine cp-9"},
		},
		"TooManyRetriesButSpecFixed": {
			reason: "a spec change bypasses the retry limit",
			snapshot: healthyState(2, withReplicas(3), func(s *state.State) { s.Remediation.MaxRetry = 0 },
				remediated("cp-0", time.Hour, 0), replacement(time.Minute, 1), machine("cp-9", outOfDate)),
			want: deletes("cp-9", decide.ReasonNotJoined),
		},
	})
}

func TestDecide_RecordsRetryCount(t *testing.T) {
	t.Parallel()
	// healthyFor simulates a third replacement that failed its health check after the given time.
	healthyFor := func(period time.Duration) func(*state.Machine) {
		return func(m *state.Machine) {
			m.Created, m.HealthCheckFailedAt, m.Replacements = now.Add(-5*time.Hour), now.Add(period-5*time.Hour), 3
		}
	}
	for name, test := range map[string]struct {
		snapshot state.State
		want     int32
	}{
		"First":                      {healthyState(3, machine("cp-2", failsHealthCheck)), 0},
		"Retry":                      {healthyState(2, withReplicas(3), remediated("cp-0", time.Hour, 3), replacement(50*time.Minute, 4)), 4},
		"UnrelatedMachine":           {healthyState(3, remediated("cp-0", 10*time.Minute, 3), machine("cp-2", failsHealthCheck)), 0},
		"ManagerCrashedBeforeDelete": {healthyState(3, remediated("cp-2", time.Minute, 3), machine("cp-2", failsHealthCheck)), 3},
		"AfterASuccess":              {healthyState(3, remediated("cp-0", 5*time.Hour, 2), machine("cp-3", failsHealthCheck, healthyFor(2*time.Hour))), 0},
		"TooSoonForSuccess":          {healthyState(3, remediated("cp-0", 5*time.Hour, 2), machine("cp-3", failsHealthCheck, healthyFor(20*time.Minute))), 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			defaultLimits(&test.snapshot)
			test.snapshot.Remediation.RetryPeriod = 0
			got := decide.Decide(&test.snapshot)
			assert.Empty(
				t,
				cmp.Diff(records.Remediation{Machine: got.Machine, Time: now, Retries: test.want}, got.Remediation),
				got.Message,
			)
		})
	}
}

// TestDecide_CountsReplacements verifies that only the first Machine after a remediation inherits the count.
func TestDecide_CountsReplacements(t *testing.T) {
	t.Parallel()
	created := func(changes ...change) int32 {
		snapshot := healthyState(2, append([]change{withReplicas(3), defaultLimits}, changes...)...)
		action := decide.Decide(&snapshot)
		assert.Equal(t, decide.Create, action.Kind, action.Message)
		return action.Replacements
	}
	young := func(m *state.Machine) { m.Created = now.Add(-time.Minute) }
	assert.Zero(t, created())
	assert.Equal(t, int32(4), created(remediated("cp-0", time.Hour, 3)))
	assert.Zero(t, created(remediated("cp-0", time.Hour, 3), machine("cp-2", young)))
}
