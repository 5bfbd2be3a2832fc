// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"time"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// untilJoinTimeout returns the time that a Machine has left to join, and whether the timeout applies.
// It counts from the creation of the bootstrap data: some providers report a machine as provisioned only after it joins.
func (s *state) untilJoinTimeout() (time.Duration, bool) {
	if s.joinTimeout == 0 || !s.mayArrive() || s.owner.value.joined {
		return 0, false
	}
	return s.secret.value.CreationTimestamp.Add(s.joinTimeout).Sub(s.now), true
}

// checkJoinTimeout reports a Machine that has not joined in time. The machine can still join later.
func checkJoinTimeout(s *state) []blocker {
	if left, applies := s.untilJoinTimeout(); !applies || left > 0 {
		return nil
	}
	advice := "check the conditions of its " + s.owner.value.infrastructure +
		", its console output, and /var/log/k0smotron-bootstrap.log on the machine"
	if node := s.arrival.value.node; node != nil {
		advice = "Node " + limits.Line(node.Name) + " exists, so check that both have the same spec.providerID"
	}
	return []blocker{{joinableCondition, conditions.Waiting(bootstrapv1.JoinTimeoutReason, fmt.Sprintf(
		"Machine %s has not joined within %s after its bootstrap data was created; %s",
		s.owner.value.GetName(), s.joinTimeout, advice), 0)}}
}
