// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"strings"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// planTakeover makes this control plane responsible for the data that an earlier one may have left. It returns false if
// the control plane must not change any child object.
func planTakeover(s *state.State, p *plan.Plan) bool {
	const condition = controlplanev1.AvailableCondition
	if claims := strings.Join(s.MovedAwayClaims(), ", "); claims != "" {
		p.Block(condition, controlplanev1.MovedAwayReason, "The data in PersistentVolumeClaim "+claims+" was prepared for "+
			"a move to another management cluster. This control plane is not started, because the cluster may be running "+
			"there; see "+docs.MovedAway)
		return false
	}
	if err := s.CheckRecreatedSpec(); err != nil {
		p.Block(condition, controlplanev1.IncompatibleSpecReason, "This control plane does not match the existing cluster, "+
			"which is left unchanged: "+err.Error()+". Delete and recreate the control plane with these values; see "+
			docs.ReplacingControlPlane)
		return false
	}
	for _, m := range s.MembersWhere(func(m *state.Member) bool { return m.Volume.Claim != nil }) {
		p.Add(plan.Required, plan.SetClusterOwner{Object: m.Volume.Claim})
		if canceled := m.Volume.MovedBy == s.ControlPlane.UID && !s.IsMoveSource(); canceled {
			p.Add(
				plan.Required,
				plan.PatchMetadata{Object: m.Volume.Claim, RemoveAnnotation: controlplanev1.MovedAwayAnnotation},
			)
		}
	}
	if s.IdentitySecret != nil {
		p.Add(plan.Required, plan.PatchMetadata{Object: s.IdentitySecret, RemoveAnnotation: contract.BlockMoveAnnotation})
	}
	return true
}

// planIdentitySecret applies the identity Secret. A deleted Secret is replaced once the control plane has its own copy.
func planIdentitySecret(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.EtcdClusterHealthyCondition
	if live := s.IdentitySecret; live != nil && !live.DeletionTimestamp.IsZero() {
		if s.IsNew() || s.Annotation(identity.Annotation) != "" {
			p.Add(condition, plan.PatchMetadata{Object: live, RemoveFinalizer: contract.DataFinalizer})
		}
	}
	p.AddWithEvent(
		condition,
		plan.Because("it records the cluster's identity"),
		plan.Apply{Object: s.DesiredIdentitySecret()},
	)
}
