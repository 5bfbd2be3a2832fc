// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"slices"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// planVolume protects and expands the volume of a member. Without the finalizer, deleting the claim would destroy the
// data at the next restart of the pod. See etcd_membership.go for the volumes of removed members.
func (e managedEtcd) planVolume(p *plan.Plan, spec desired.Etcd, m *state.Member) {
	claim := m.Volume.Claim
	if claim == nil || m.Leaving() {
		return
	}
	// Deleting the control plane ignores user-created claims without the role label, so a finalizer would remain on them.
	protect := e.Initialized() && claim.Labels[contract.RoleLabel] != "" && !e.ReadyToMove()
	switch expanded := spec.ExpandedClaim(claim); {
	case protect && !m.Volume.Protected:
		p.Add(condition, plan.PatchMetadata{Object: claim, AddFinalizer: contract.DataFinalizer})
	case !protect && m.Volume.Protected:
		p.ReleaseVolume(condition, claim, "the control plane no longer depends on its data")
	case expanded != nil:
		p.AddWithEvent(
			controlplanev1.ConfigurationAppliedCondition,
			plan.Eventf(
				plan.VolumeExpansionRequested,
				"Expanding PersistentVolumeClaim %s: spec.storage.etcd.persistence.size is %s",
				claim.Name,
				expanded.Spec.Resources.Requests.Storage(),
			),
			plan.ExpandVolume{Claim: claim, Expanded: expanded},
		)
	}
}

// releaseDeletedVolumes completes the user's deletion of claims that none of the desired members uses.
func (e managedEtcd) releaseDeletedVolumes(p *plan.Plan, members []*state.Member) {
	for _, m := range e.Etcd.Members {
		if m.Volume.Deleting && !slices.Contains(members, m) {
			p.ReleaseVolume(condition, m.Volume.Claim, "the claim is being deleted and no etcd member uses it")
		}
	}
}
