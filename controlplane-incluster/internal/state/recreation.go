// SPDX-License-Identifier: Apache-2.0

package state

import (
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// Constraints returns the settings that a later control plane of the cluster must be compatible with.
func (s *State) Constraints() desired.Constraints {
	constraints := desired.ConstraintsOf(s.ControlPlane)
	constraints.Minors = s.runningMinors()
	return constraints
}

// CheckRecreatedSpec returns an error if the control plane replaces another one and has a spec that would have been
// rejected as an update. Admission cannot check a control plane that is created before its Cluster references it.
func (s *State) CheckRecreatedSpec() error {
	recorded := desired.RecordedConstraints(s.IdentitySecret)
	if recorded.ControlPlane == s.ControlPlane.UID {
		return nil
	}
	recorded.Minors = s.runningMinors()
	if s.Backup.Restores.PermitsVersion(s.ControlPlane.Spec.Version) {
		recorded.Minors = nil
	}
	return recorded.Check(s.ControlPlane, s.Identity.Endpoint)
}

// MovedAwayClaims returns the claims that an earlier control plane left behind in a move and that this one would start
// from. A cluster that has moved back runs on other claims.
func (s *State) MovedAwayClaims() []string {
	var names []string
	for _, m := range s.Etcd.Members {
		v := m.Volume
		moved := v.MovedBy != "" && v.MovedBy != s.ControlPlane.UID && !v.Deleting
		if moved && !s.IsMoveTarget() && (s.IsNew() || m.StatefulSet != nil) {
			names = append(names, v.Claim.Name)
		}
	}
	return names
}
