// SPDX-License-Identifier: Apache-2.0

package state

import (
	"strings"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// MoveSnapshot returns the name of the final snapshot taken for a clusterctl move, or "".
func (s *State) MoveSnapshot() string {
	snapshot, _, _ := strings.Cut(s.Annotation(contract.MovedDataAnnotation), "@")
	return snapshot
}

// IsMoveTarget reports whether the control plane was moved to this management cluster and its data is not restored
// yet. The final snapshot was then taken by a control plane with a different UID.
func (s *State) IsMoveTarget() bool {
	snapshot, source, _ := strings.Cut(s.Annotation(contract.MovedDataAnnotation), "@")
	return snapshot != "" && source != string(s.ControlPlane.UID)
}

// IsMoveSource reports whether the user has requested a move to another management cluster.
func (s *State) IsMoveSource() bool {
	return s.HasAnnotation(contract.MoveAnnotation) && !s.IsMoveTarget() && !s.ControlPlane.Spec.RemoteHostCluster.IsSet()
}

// ReadyToMove reports whether the source of a move has taken and verified its final snapshot.
func (s *State) ReadyToMove() bool { return s.IsMoveSource() && s.MoveSnapshot() != "" }
