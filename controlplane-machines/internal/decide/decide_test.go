// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// decision is a test case for Decide.
type decision struct {
	reason   string
	snapshot state.State
	want     decide.Action
	// message lists substrings of the expected message.
	message []string
}

func runDecisions(t *testing.T, cases map[string]decision) {
	t.Helper()
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := decide.Decide(&test.snapshot)
			ignored := cmpopts.IgnoreFields(decide.Action{}, "Update", "Message", "Remediation")
			assert.Empty(t, cmp.Diff(test.want, got, ignored), "%s; message: %s", test.reason, got.Message)
			for _, words := range test.message {
				assert.Contains(t, got.Message, words)
			}
		})
	}
}

func creates(name, reason string) decide.Action {
	return decide.Action{Kind: decide.Create, Machine: name, Reason: reason, Role: state.Joining}
}

func createsIn(domain string) decide.Action {
	action := creates("", decide.ReasonScalingUp)
	action.FailureDomain = domain
	return action
}

func deletes(name, reason string) decide.Action {
	return decide.Action{Kind: decide.Delete, Machine: name, Reason: reason}
}

func waits(reason string) decide.Action { return decide.Action{Kind: decide.Wait, Reason: reason} }

func waitsFor(reason string, after time.Duration) decide.Action {
	return decide.Action{Kind: decide.Wait, Reason: reason, RequeueAfter: after}
}

func nothing(reason string) decide.Action {
	return decide.Action{Kind: decide.Nothing, Reason: reason}
}

func TestDecide_ControlPlaneDeletion(t *testing.T) {
	t.Parallel()
	deleting := func(workers int) change {
		return func(s *state.State) { s.Deletion = state.Deletion{Requested: true, Workers: workers} }
	}
	runDecisions(t, map[string]decision{
		"WorkersFirst": {
			reason: "workers are deleted through the API server", snapshot: healthyState(3, deleting(2)),
			want: waits(decide.ReasonWaitingForWorkersDeletion), message: []string{"2 worker Machines"},
		},
		"ThenMachines": {
			reason: "quorum no longer matters", snapshot: healthyState(3, deleting(0)),
			want: deletes("cp-1", decide.ReasonDeleting), message: []string{"cp-1", "control plane is being deleted"},
		},
		"InParallel": {
			reason: "deletions do not wait for each other", snapshot: healthyState(3, deleting(0), machine("cp-1", terminating)),
			want: deletes("cp-2", decide.ReasonDeleting),
		},
		"APIUnreachable": {
			reason: "the workload cluster is not needed", snapshot: healthyState(1, deleting(0), unreachable),
			want: deletes("cp-1", decide.ReasonDeleting),
		},
		"Partial": {
			reason:   "partially created machines are deleted too",
			snapshot: healthyState(0, deleting(0), reserved("cp-9"), machine("cp-9", partial(state.First))),
			want:     deletes("cp-9", decide.ReasonDeleting),
		},
		"WaitsForMachines": {
			reason:   "the finalizer remains until the Machines are deleted",
			snapshot: healthyState(1, deleting(0), machine("cp-1", terminating)),
			want:     waits(decide.ReasonWaitingForMachineDeletion),
			message:  []string{"cp-1"},
		},
		"Done": {
			reason: "nothing is left", snapshot: healthyState(0, deleting(0)), want: nothing(decide.ReasonDeletionCompleted),
		},
	})
}

func TestDecide_Prerequisites(t *testing.T) {
	t.Parallel()
	noCertificates := func(s *state.State) { s.HasCertificates = false }
	noEndpoint := func(s *state.State) { s.HasEndpoint = false }
	runDecisions(t, map[string]decision{
		"NoCertificates": {
			reason: "nothing is touched without CAs", snapshot: healthyState(3, noCertificates, withReplicas(5)),
			want: waits(decide.ReasonWaitingForCertificates), message: []string{"CAs"},
		},
		"NoCertificatesDelete": {
			reason: "nothing is removed either", snapshot: healthyState(3, noCertificates, withReplicas(1)),
			want: waits(decide.ReasonWaitingForCertificates),
		},
		"NoEndpoint": {
			reason: "the endpoint is part of the configuration", snapshot: healthyState(0, noEndpoint, withReplicas(1)),
			want: waits(decide.ReasonWaitingForEndpoint), message: []string{"endpoint"},
		},
	})
}

func TestDecide_ScalingAndRollout(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"Idle": {
			reason: "the Machines match the spec", snapshot: healthyState(3),
			want: nothing(decide.ReasonUpToDate), message: []string{"3 desired, 3 current, 3 up to date"},
		},
		"ScaleUpReservesName": {
			reason: "the name is reserved first", snapshot: healthyState(1, withReplicas(3)),
			want: creates("", decide.ReasonScalingUp), message: []string{"3 desired, 1 current", "reserving its name"},
		},
		"ScaleUp": {
			reason:   "the Machine gets the reserved name",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9")),
			want: creates(
				"cp-9",
				decide.ReasonScalingUp,
			),
			message: []string{"Creating Machine cp-9 to scale up", "3 desired, 1 current"},
		},
		"ScaleDown": {
			reason: "the oldest Machine is deleted", snapshot: healthyState(3, withReplicas(1)),
			want: deletes("cp-1", decide.ReasonScalingDown), message: []string{"Deleting Machine cp-1", "1 desired, 3 current"},
		},
		"RecreateAddsFirst": {
			reason: "one more than replicas", snapshot: healthyState(3, allOutdated, reserved("cp-9")),
			want: creates("cp-9", decide.ReasonRollingOut), message: []string{"0 up to date"},
		},
		"RecreateThenRemoves": {
			reason:   "no more than replicas + 1",
			snapshot: healthyState(4, allOutdated, machine("cp-4", upToDate), withReplicas(3)),
			want:     deletes("cp-1", decide.ReasonRollingOut),
			message:  []string{"v1.35.7 is not v1.36.3"},
		},
		"RecreateOfOne": {
			reason: "a single replica surges to two", snapshot: healthyState(1, allOutdated, reserved("cp-9")),
			want: creates("cp-9", decide.ReasonRollingOut),
		},
		"DeleteFirst": {
			reason: "no more than replicas", snapshot: healthyState(3, allOutdated, deleteFirst),
			want: deletes("cp-1", decide.ReasonRollingOut),
		},
		"DeleteFirstThenAdds": {
			reason:   "only two of three replicas exist",
			snapshot: healthyState(2, allOutdated, deleteFirst, withReplicas(3), reserved("cp-9")),
			want:     creates("cp-9", decide.ReasonRollingOut),
		},
		"DeleteFirstBelowThree": {
			reason:   "with one replica it would delete the cluster",
			snapshot: healthyState(1, allOutdated, deleteFirst, reserved("cp-9")),
			want:     creates("cp-9", decide.ReasonRollingOut),
			message:  []string{"RecreateDeleteFirst requires 3 replicas"},
		},
		"ScaleDownDuringRollout": {
			reason:   "surplus outdated Machines are deleted first",
			snapshot: healthyState(5, allOutdated, withReplicas(3)), want: deletes("cp-1", decide.ReasonRollingOut),
		},
		"EvenNumber": {
			reason:   "the decision is safe although admission rejects even counts",
			snapshot: healthyState(3, withReplicas(4), reserved("cp-9")),
			want:     creates("cp-9", decide.ReasonScalingUp),
		},
	})
}

func upToDate(m *state.Machine) { m.Outdated = nil }

func TestDecide_NameReservation(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"PartialIsFinished": {
			reason:   "creation continues under the reserved name",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9"), machine("cp-9", partial(state.Joining))),
			want:     creates("cp-9", decide.ReasonScalingUp),
		},
		"PartialIsNotCounted": {
			reason:   "no additional Machine is needed",
			snapshot: healthyState(3, reserved("cp-9"), machine("cp-9", partial(state.Joining))),
			want:     deletes("cp-9", decide.ReasonPartiallyCreated), message: []string{"no longer needed"},
		},
		"PartialOutdated": {
			reason:   "the Machine would be replaced immediately",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9"), machine("cp-9", partial(state.Joining), outOfDate)),
			want:     deletes("cp-9", decide.ReasonPartiallyCreated),
		},
		"PartialOfAnotherName": {
			reason:   "only the recorded name is finished",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9"), machine("cp-8", partial(state.Joining))),
			want:     deletes("cp-8", decide.ReasonPartiallyCreated),
		},
		"PartialOfAnotherRole": {
			reason:   "an initialized cluster must not get a first controller",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9"), machine("cp-9", partial(state.First))),
			want:     deletes("cp-9", decide.ReasonPartiallyCreated),
		},
		"PartialOnlyInfrastructure": {
			reason: "without config there is no role yet",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9"), machine("cp-9", func(m *state.Machine) {
				m.Parts.Infrastructure = true
			})),
			want: creates("cp-9", decide.ReasonScalingUp),
		},
		"PartialDeletedWhileUnreachable": {
			reason:   "the machine never ran",
			snapshot: healthyState(3, unreachable, machine("cp-9", partial(state.Joining))),
			want:     deletes("cp-9", decide.ReasonPartiallyCreated),
		},
		"PartialBeingDeleted": {
			reason:   "the deletion must finish first",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-9"), machine("cp-9", partial(state.Joining), draining)),
			want:     waits(decide.ReasonMachineDeleting),
		},
		"UsedName": {
			reason:   "the reserved name is in use, so a new one is needed",
			snapshot: healthyState(1, withReplicas(3), reserved("cp-1")),
			want:     creates("", decide.ReasonScalingUp),
		},
		"UnusedName": {
			reason: "an unused reservation is harmless", snapshot: healthyState(3, reserved("cp-9")),
			want: nothing(decide.ReasonUpToDate),
		},
	})
}
