// SPDX-License-Identifier: Apache-2.0

package state

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
)

// MoveSnapshot returns the name of the final snapshot taken for a clusterctl move, or "".
func (s *State) MoveSnapshot() string {
	return stored.MovedData.Get(s.ControlPlane).Snapshot
}

// IsMoveTarget reports whether the control plane was moved to this management cluster and its data is not restored
// yet. The final snapshot was then taken by a control plane with a different UID.
func (s *State) IsMoveTarget() bool {
	moved := stored.MovedData.Get(s.ControlPlane)
	return moved.Snapshot != "" && moved.Source != s.ControlPlane.UID
}

// IsMoveSource reports whether the user has requested a move to another management cluster.
func (s *State) IsMoveSource() bool {
	return s.HasAnnotation(controlplanev1.MoveAnnotation) && !s.IsMoveTarget() &&
		!s.ControlPlane.Spec.RemoteHostCluster.IsSet()
}

// ReadyToMove reports whether the source of a move has taken and verified its final snapshot.
func (s *State) ReadyToMove() bool { return s.IsMoveSource() && s.MoveSnapshot() != "" }
