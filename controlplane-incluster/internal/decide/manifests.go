// SPDX-License-Identifier: Apache-2.0

package decide

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// planManifests passes spec.manifests to the pods of all revisions. The Secret is kept after the last entry is removed,
// so that k0s also deletes the objects if the control plane is hibernated at that time.
func planManifests(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	entries, live := s.ControlPlane.Spec.Manifests, s.Settings.ManifestsSecret
	if len(entries) == 0 && live == nil {
		return
	}
	secret, err := desired.ManifestsSecret(s.Names(), entries, s.Settings.Contents, live)
	if err != nil {
		p.Block(condition, controlplanev1.InvalidConfigurationReason,
			err.Error()+". No manifests are updated or deleted until then")
		return
	}
	p.AddWithEvent(condition, plan.Because("spec.manifests or one of its sources changed"), plan.Apply{Object: secret})
}
