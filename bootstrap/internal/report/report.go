// SPDX-License-Identifier: Apache-2.0

// Package report computes the status and conditions of a bootstrap config. It performs no I/O.
package report

import (
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// input is the input of the condition rules.
type input struct {
	*state.State

	blockers []decide.Blocker
}

// SetStatus sets the status of config from the state, the decision, and the error from applying the decision.
func SetStatus(config state.Config, s *state.State, d decide.Decision, applyErr error) {
	in := input{State: s, blockers: d.Blockers}
	if applyErr != nil {
		in.blockers = append([]decide.Blocker{{Condition: conditionFor(d.Action), Err: applyErr}}, d.Blockers...)
	} else {
		config.SetObservedGeneration(config.GetGeneration())
	}
	if causes := s.PausedBy(); causes != "" {
		conditions.Set(config, bootstrapv1.PausedCondition, conditions.True(clusterv1.PausedReason, causes))
		return
	}
	conditions.Set(config, bootstrapv1.PausedCondition, conditions.False(clusterv1.NotPausedReason, ""))
	owner := s.Owner.Value
	if owner.IsDeleting() && !owner.Joined {
		return // The machine will not be bootstrapped, so the remaining status no longer matters.
	}
	if name := dataSecretName(s); name != "" {
		status := state.StatusOf(config)
		status.DataSecretName, status.Initialization.DataSecretCreated = name, new(true)
	}
	if owner.Joined && s.TracksJoinStatus() && s.WorkloadErr != nil {
		return // Keep the Node's last failure report while the workload cluster is unreachable.
	}
	conditions.Evaluate(config, in, []conditions.Rule[input]{
		{Type: bootstrapv1.DataSecretAvailableCondition, Evaluate: dataSecretAvailable},
		{Type: bootstrapv1.CertificatesAvailableCondition, Evaluate: certificatesAvailable},
		{Type: bootstrapv1.ControlPlaneJoinableCondition, Evaluate: controlPlaneJoinable},
		{Type: bootstrapv1.ReadyCondition, Evaluate: ready},
	}...)
}

// conditionFor returns the type of the condition that reports a failure of the action.
func conditionFor(action decide.Action) string {
	switch action {
	case decide.WriteData, decide.None:
		return bootstrapv1.DataSecretAvailableCondition
	case decide.RevokeToken:
		return "" // A failed revocation does not affect the machine.
	default:
		return bootstrapv1.ControlPlaneJoinableCondition
	}
}

// dataSecretName returns the value of status.dataSecretName. A joined Machine keeps the name even if the Secret is deleted.
func dataSecretName(s *state.State) string {
	if s.HasData() {
		return s.Secret.Value.Name
	}
	if s.Owner.Value.Joined {
		return s.Owner.Value.DataSecretName
	}
	return ""
}

func dataSecretAvailable(in input) conditions.Result {
	switch err := in.firstError(bootstrapv1.DataSecretAvailableCondition); {
	case !in.Owner.Value.IsPool() && in.SpecChanged():
		return conditions.True(bootstrapv1.AvailableReason, "the spec changed after the bootstrap data was created and does "+
			"not affect this machine; make the change in the template or control plane, and roll out new Machines")
	case in.joinedOrHasData():
		return conditions.True(bootstrapv1.AvailableReason, "")
	case err != nil:
		return conditions.FromError(err)
	case in.DataSecretDeleted():
		return conditions.False(bootstrapv1.DataSecretMissingReason,
			"Secret "+in.Owner.Value.DataSecretName+" was deleted; it will be recreated when the control plane can be joined")
	}
	return in.pending()
}

func certificatesAvailable(in input) conditions.Result {
	switch err := in.firstError(bootstrapv1.CertificatesAvailableCondition); {
	case err != nil:
		return conditions.FromError(err)
	case in.joinedOrHasData(), decide.PrerequisitesMet(in.State):
		return conditions.True(bootstrapv1.AvailableReason, "")
	}
	return in.pending()
}

func controlPlaneJoinable(in input) conditions.Result {
	switch err := in.firstError(bootstrapv1.ControlPlaneJoinableCondition); {
	case err != nil:
		return conditions.FromError(err)
	case !in.joinedOrHasData():
		return in.pending()
	case in.IsFirstController() || in.IsRestoringController():
		return conditions.True(bootstrapv1.CreatesClusterReason, "")
	}
	return conditions.True(bootstrapv1.JoinableReason, "")
}

// ready has the status and reason of the first blocker and the messages of all blockers. Cluster API mirrors it to the
// Machine. A summary of the other conditions would omit blockers, because each condition shows at most one.
func ready(in input) conditions.Result {
	summary := conditions.True(bootstrapv1.ReadyReason, "")
	var messages []string
	for _, blocker := range in.blockers {
		if blocker.Condition == "" {
			continue
		}
		result := conditions.FromError(blocker.Err)
		if len(messages) == 0 {
			summary = result
		}
		messages = append(messages, result.Message)
	}
	if len(messages) > 0 && in.MayBlockRollout() {
		messages = append(messages, "the Machine is outdated and cannot be updated in place because it has not joined; "+
			"if the rollout does not replace it, delete the Machine")
	}
	summary.Message = strings.Join(messages, "; ")
	return summary
}

func (in input) joinedOrHasData() bool { return in.Owner.Value.Joined || in.HasData() }

// firstError returns the error of the condition's first blocker, or nil.
func (in input) firstError(conditionType string) error {
	for _, blocker := range in.blockers {
		if blocker.Condition == conditionType {
			return blocker.Err
		}
	}
	return nil
}

// pending returns Unknown for a condition that cannot be determined until another condition's blocker is resolved.
func (in input) pending() conditions.Result {
	if len(in.blockers) == 0 {
		return conditions.Unknown(conditions.NotYetReported, "")
	}
	first := conditions.FromError(in.blockers[0].Err)
	return conditions.Unknown(first.Reason, first.Message)
}
