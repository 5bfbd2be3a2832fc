// SPDX-License-Identifier: Apache-2.0

package decide

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// planNetworkPolicies must precede the steps that create pods, so that new pods start with their policy in place.
// A rejected policy keeps k0s from starting in Strict mode. It never blocks the maintenance of running pods.
func planNetworkPolicies(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	policies := desired.NetworkPolicies(s.Names(), s.ControlPlane.Spec.Isolation, s.DesiredService(), s.Provider)
	for _, policy := range policies {
		desired.AllowMetrics(policy, s.ControlPlane.Spec.Monitoring)
		step := plan.Step{Condition: condition, Independent: true, Actions: []plan.Action{plan.Apply{Object: policy}}}
		if s.ControlPlane.Spec.Isolation.Mode == controlplanev1.IsolationStrict && s.K0s.Deployment == nil {
			step.Condition, step.Independent = componentsHealthy, false
		}
		p.Steps = append(p.Steps, step)
	}
	if len(policies) == 0 {
		for i := range s.NetworkPolicies {
			p.Delete(condition, &s.NetworkPolicies[i], "spec.isolation.mode is None")
		}
	}
}

// planStaticConfig replaces planClusterConfig in Strict mode, where the rollout applies all of the k0s configuration.
func planStaticConfig(s *state.State, p *plan.Plan) {
	p.ConfigReconciled = p.Deployment != nil && rolloutComplete(s, p)
	if s.HasAnnotation(contract.AppliedConfigAnnotation) {
		p.Add(
			controlplanev1.ConfigurationAppliedCondition,
			plan.PatchMetadata{
				Object:           s.ControlPlane,
				RemoveAnnotation: contract.AppliedConfigAnnotation,
			},
			plan.ReconcileAgain{},
		)
	}
}
