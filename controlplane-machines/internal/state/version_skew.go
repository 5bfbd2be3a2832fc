// SPDX-License-Identifier: Apache-2.0

package state

import (
	"slices"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// versionSkew returns the reason why a controller with the desired version must not join, or "". Admission cannot check
// this for a control plane that was created or restored without a status. Deleted Machines count only if no other
// member remains, so that a controller with an unwanted version can be replaced.
func (s *State) versionSkew(version string) string {
	target, err := k0sversion.Parse(version)
	if err != nil {
		return ""
	}
	remaining := slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.WasMember && !m.IsDeleting() })
	for i := range s.Machines {
		m := &s.Machines[i]
		if !m.WasMember || m.IsDeleting() && remaining {
			continue
		}
		running := m.Version
		if running.IsZero() {
			running, _ = k0sversion.Parse(m.Object.Spec.Version)
		}
		if err := k0sversion.CheckUpgrade(running, target); err != nil && !running.IsZero() {
			return "spec.version is incompatible with Machine " + m.Name + ": " + err.Error() + "; correct spec.version"
		}
	}
	return ""
}
