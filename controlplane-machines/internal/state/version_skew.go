// SPDX-License-Identifier: Apache-2.0

package state

import (
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// versionSkew returns the reason why a controller with the desired version must not join, or "". Admission cannot check
// this for a control plane that was created or restored without a status. Deleted Machines count only if no other
// member remains, so that a controller with an unwanted version can be replaced.
func (s *State) versionSkew() string {
	if s.DesiredVersion.IsZero() {
		return ""
	}
	remaining := slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.WasMember && !m.IsDeleting() })
	var running []k0sversion.Version
	for i := range s.Machines {
		m := &s.Machines[i]
		if known := m.knownVersion(); m.WasMember && (!m.IsDeleting() || !remaining) && !known.IsZero() {
			running = append(running, known)
		}
	}
	if err := k0sversion.CheckRollout(running, s.DesiredVersion); err != nil {
		return "spec.version is incompatible with the remaining Machines: " + err.Error() + "; correct spec.version"
	}
	return ""
}

// knownVersion returns the running version, or else the version in the spec of the Machine, or else zero.
func (m *Machine) knownVersion() k0sversion.Version {
	if !m.Version.IsZero() || m.Object == nil {
		return m.Version
	}
	version, _ := k0sversion.Parse(m.Object.Spec.Version)
	return version
}

// HasNewerMinor reports whether m has a higher minor version than spec.version, because an upgrade was reverted.
func (s *State) HasNewerMinor(m *Machine) bool {
	return !s.DesiredVersion.IsZero() && m.knownVersion().Minor() > s.DesiredVersion.Minor()
}

// assumeReleases sets the release that each member runs, or will run after an update that can no longer be canceled.
func (o Objects) assumeReleases(s *State) {
	for i := range s.Machines {
		m := &s.Machines[i]
		if !m.WasMember {
			continue
		}
		m.Version = m.knownVersion()
		if config := o.config(m.Name); config != nil {
			m.Version = m.Version.WithBuild(config.Spec.K0sBuild)
		}
		if record := records.InPlace.Get(m.Object); !record.Stage.Abortable() {
			m.Version = record.Version
		}
	}
}

// Upgrade returns the versions that determine whether a backup must precede the rollout of spec.version. The upgrade has
// started once a Machine or an in-place update has the new minor version.
func Upgrade(p desired.Params, machines []*clusterv1.Machine) rollback.Upgrade {
	spec := &p.ControlPlane.Spec
	if spec.Backup.Name() == "" || RecordedClusterUID(p.ControlPlane, p.Cluster) == "" {
		return rollback.Upgrade{}
	}
	upgrade := rollback.Upgrade{
		Location:    spec.Backup.Name(),
		Version:     spec.Version,
		Annotations: p.ControlPlane.Annotations,
	}
	for _, machine := range machines {
		version, _ := k0sversion.Parse(machine.Spec.Version)
		upgrade.Deployed = max(upgrade.Deployed, version.Minor(), records.InPlace.Get(machine).Version.Minor())
	}
	return upgrade
}
