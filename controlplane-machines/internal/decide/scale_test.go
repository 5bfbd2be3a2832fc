// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

func TestDecide_WaitsForDeletion(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"NoCreate": {
			reason:   "a deleted Machine counts until it is gone",
			snapshot: healthyState(3, deleteFirst, machine("cp-1", draining)),
			want:     waits(decide.ReasonMachineDeleting),
			message:  []string{"cp-1 is being deleted", "next step: Creating a Machine"},
		},
		"NoDelete": {
			reason: "one at a time", snapshot: healthyState(5, withReplicas(1), machine("cp-1", draining)),
			want: waits(decide.ReasonMachineDeleting), message: []string{"next step: Deleting Machine cp-2"},
		},
		"NoOtherChange": {
			reason: "the deletion is reported", snapshot: healthyState(4, withReplicas(3), machine("cp-1", draining)),
			want: waits(decide.ReasonMachineDeleting),
		},
	})
}

func TestDecide_RequiresHealthyMembers(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"NoCreate": {
			reason:   "an unhealthy member blocks scaling up",
			snapshot: healthyState(3, withReplicas(5), machine("cp-2", unhealthyMember)),
			want:     waits(decide.ReasonMemberUnhealthy),
			message: []string{
				"cp-2 is not healthy (lease not renewed)", "next step: Creating a Machine", "kubectl delete machine cp-2",
			},
		},
		"NoDelete": {
			reason:   "an unhealthy member blocks scaling down",
			snapshot: healthyState(3, withReplicas(1), machine("cp-2", unhealthyMember)),
			want:     waits(decide.ReasonMemberUnhealthy),
			message:  []string{"next step: Deleting Machine cp-1"},
		},
		"Unknown": {
			reason: "unknown is not healthy", snapshot: healthyState(3, withReplicas(1), machine("cp-2", healthUnknown)),
			want: waits(decide.ReasonMemberUnhealthy),
		},
		"UnknownWithExternalStorage": {
			reason: "without etcd, leases are only counted",
			snapshot: healthyState(3, withReplicas(1), externalStorage, func(s *state.State) {
				for i := range s.Machines {
					healthUnknown(&s.Machines[i])
				}
			}),
			want: waits(
				decide.ReasonMemberUnhealthy,
			),
			message: []string{"Waiting for all controllers to be healthy", "kubectl delete machine;"},
		},
		"Idle": {
			reason: "there is nothing to be done", snapshot: healthyState(3, machine("cp-2", unhealthyMember)),
			want: nothing(decide.ReasonUpToDate),
		},
		"UnhealthyIsMarked": {
			reason:   "the unhealthy Machine is the one marked for deletion",
			snapshot: healthyState(3, withReplicas(1), machine("cp-2", unhealthyMember, marked)),
			want:     deletes("cp-2", decide.ReasonScalingDown),
			message:  []string{"marked for deletion"},
		},
		"UnhealthyIsOutdated": {
			reason:   "an unhealthy outdated Machine is deleted first",
			snapshot: healthyState(3, deleteFirst, allOutdated, machine("cp-2", unhealthyMember)),
			want:     deletes("cp-2", decide.ReasonRollingOut),
		},
		"Unreachable": {
			reason: "the health of the members is unknown", snapshot: healthyState(3, withReplicas(1), unreachable),
			want: waits(decide.ReasonConnectionDown), message: []string{"next step: Deleting Machine cp-1"},
		},
		"UnreachableWhileIdle": {
			reason:   "the outage is reported even if no change is needed",
			snapshot: healthyState(3, unreachable),
			want:     waits(decide.ReasonConnectionDown),
		},
		"OnlyUnhealthyWouldRemain": {
			reason:   "the last healthy member is kept",
			snapshot: healthyState(2, withReplicas(1), machine("cp-2", unhealthyMember)),
			want:     waits(decide.ReasonMemberUnhealthy),
		},
	})
}

func TestDecide_SelectsMachineToDelete(t *testing.T) {
	t.Parallel()
	runDecisions(t, map[string]decision{
		"MarkedAndOutdated": {
			reason: "a Machine that is both marked and outdated has the highest priority",
			snapshot: healthyState(
				5,
				withReplicas(3),
				machine("cp-2", outOfDate),
				machine("cp-3", marked),
				machine("cp-4", marked, outOfDate),
			),
			want:    deletes("cp-4", decide.ReasonRollingOut),
			message: []string{"marked for deletion; outdated"},
		},
		"Marked": {
			reason:   "marked Machines precede outdated ones",
			snapshot: healthyState(4, withReplicas(3), machine("cp-2", outOfDate), machine("cp-3", marked)),
			want:     deletes("cp-3", decide.ReasonRollingOut),
		},
		"UnhealthyAndOutdated": {
			reason:   "unhealthy Machines precede other outdated ones",
			snapshot: healthyState(4, withReplicas(3), machine("cp-1", outOfDate), machine("cp-2", outOfDate, unhealthyMember)),
			want:     deletes("cp-2", decide.ReasonRollingOut),
		},
		"Outdated": {
			reason:   "outdated Machines precede up-to-date ones",
			snapshot: healthyState(4, withReplicas(3), machine("cp-3", outOfDate)),
			want:     deletes("cp-3", decide.ReasonRollingOut),
		},
		"FullestDomain": {
			reason:   "failure domains are balanced",
			snapshot: healthyState(5, withReplicas(3), inDomains("a", "b", "b", "c", "b")),
			want:     deletes("cp-2", decide.ReasonScalingDown),
		},
		"FullestDomainOfTheOutdated": {
			reason:   "being outdated takes precedence over balance",
			snapshot: healthyState(4, withReplicas(3), inDomains("a", "b", "b", "c"), machine("cp-4", outOfDate)),
			want:     deletes("cp-4", decide.ReasonRollingOut),
		},
		"MarkedInAnotherDomain": {
			reason:   "the annotation takes precedence over balance",
			snapshot: healthyState(5, withReplicas(3), inDomains("a", "b", "b", "c", "b"), machine("cp-4", marked)),
			want:     deletes("cp-4", decide.ReasonScalingDown),
		},
		"RemovedDomain": {
			reason:   "Machines in a removed failure domain are deleted first",
			snapshot: healthyState(4, withReplicas(3), inDomains("a", "a", "x", "b")),
			want:     deletes("cp-3", decide.ReasonScalingDown),
		},
		"SameAge": {
			reason: "the name is a deterministic tie-breaker",
			snapshot: healthyState(3, withReplicas(1), func(s *state.State) {
				for i := range s.Machines {
					s.Machines[i].Created = now
				}
			}),
			want: deletes("cp-1", decide.ReasonScalingDown),
		},
	})
}

func TestDecide_SelectsFailureDomain(t *testing.T) {
	t.Parallel()
	rolling := createsIn("b")
	rolling.Reason = decide.ReasonRollingOut
	runDecisions(t, map[string]decision{
		"Emptiest": {
			reason:   "failure domains are balanced",
			snapshot: healthyState(2, withReplicas(3), inDomains("a", "b")),
			want:     createsIn("c"),
			message:  []string{"in failure domain c"},
		},
		"EmptiestOfTheUpToDate": {
			reason: "outdated Machines will be deleted",
			snapshot: healthyState(4, withReplicas(5), inDomains("a", "b", "c", "c"), func(s *state.State) {
				outOfDate(&s.Machines[1])
			}),
			want: rolling,
		},
		"Tie": {
			reason:   "the first failure domain wins a tie",
			snapshot: healthyState(3, withReplicas(5), inDomains("a", "b", "c")),
			want:     createsIn("a"),
		},
	})
}
