// SPDX-License-Identifier: Apache-2.0

package state

import (
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
)

// selectUpdateMethod determines whether an outdated Machine is updated in place or replaced. The result does not
// depend on health, checksums or earlier attempts, so a failed update never causes a replacement.
func (o Objects) selectUpdateMethod(s *State, m *Machine, comparison desired.Comparison) {
	if !m.IsOutdated() || m.OutdatedError != nil || m.IsDeleting() || s.Strategy != InPlace {
		return
	}
	m.ReplacementReason = o.replacementReason(s, m, comparison)
	m.InPlace = m.ReplacementReason == ""
}

// replacementReason returns the reason why a Machine cannot be updated in place, or "".
func (o Objects) replacementReason(s *State, m *Machine, comparison desired.Comparison) string {
	switch {
	case comparison.RequiresNewMachine(m.Object, o.infrastructure(m.Name)) || !o.hasSameSettings(m, comparison),
		len(o.encryptionOutdated(m.Name)) > 0:
		return "only version, k0sBuild, downloadURL and downloadOptions can change in place"
	case m.IsNotJoined():
		return "the Machine has not joined"
	case m.HasDeleteAnnotation:
		return "the Machine is marked for deletion"
	case s.HasNewerMinor(m):
		return "k0s cannot return to an older minor version in place"
	default:
		return desired.InPlaceUnsupported(o.ControlPlane.Spec.K0sConfigSpec)
	}
}

// hasSameSettings ignores the k0s release. The config and the hash are updated in two writes, so a config that does
// not match the hash is compared with the spec directly. A missing config blocks the update instead.
func (o Objects) hasSameSettings(m *Machine, comparison desired.Comparison) bool {
	config := o.config(m.Name)
	return config == nil || comparison.HasSameSettings(m.Object, config) ||
		o.configMatchesSpec(desired.ConfigWithRelease(o.params(), config))
}
