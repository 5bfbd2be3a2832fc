// SPDX-License-Identifier: Apache-2.0

package state

import (
	"hash/fnv"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// RestartDue reports whether the k0s pods must be replaced now, to renew their certificates or because of
// spec.rollout.after. k0s only issues certificates at startup, so a renewal requires a restart.
func (s *State) RestartDue() bool {
	revision := s.K0s.Revision
	if revision == nil || !s.K0s.RestartAt.IsZero() {
		return false
	}
	return s.RolloutDue() || s.Now.After(revision.Issued.Add(renewalAge(revision.LeafValidity(), s.ControlPlane.UID)))
}

// RolloutDue reports whether spec.rollout.after has passed and the running revision predates it.
func (s *State) RolloutDue() bool {
	after, revision := s.ControlPlane.Spec.Rollout.After.Time, s.K0s.Revision
	return s.K0s.RestartAt.IsZero() && !after.After(s.Now) && revision != nil && revision.Issued.Before(after)
}

// renewalAge returns the age at which certificates are renewed, at most two thirds of their validity. Control planes
// are spread over a tenth of the validity, so that those created together do not restart together.
func renewalAge(validity time.Duration, uid types.UID) time.Duration {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(uid))
	spread := time.Duration(hash.Sum32()%1000) * (validity / 10) / 1000
	return validity*2/3 - spread
}
