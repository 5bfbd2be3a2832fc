// SPDX-License-Identifier: Apache-2.0

package decide

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
)

// planStaticConfig replaces planClusterConfig in Strict mode, where the rollout applies all of the k0s configuration.
func planStaticConfig(s *state.State, p *plan.Plan) {
	p.ConfigReconciled = p.Deployment != nil && rolloutComplete(s, p)
	if s.HasAnnotation(clusterconfig.Record.Key) {
		p.Add(
			controlplanev1.ConfigurationAppliedCondition,
			plan.PatchMetadata{
				Object:           s.ControlPlane,
				RemoveAnnotation: clusterconfig.Record.Key,
			},
			plan.ReconcileAgain{},
		)
	}
}
