// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"time"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// joinPollInterval is the polling interval for failure reports, whose CertificateSigningRequests are not watched.
const joinPollInterval = time.Minute

// checkJoinStatus returns the blockers of a machine that already has bootstrap data: a failure that bootstrap.sh reported,
// a Node with the wrong providerID, or the join timeout. See controller/join_status.go for how failures are reported.
func checkJoinStatus(s *state.State) []Blocker {
	node, providerID := s.JoinStatus.Value.UnmatchedNode, s.Owner.Value.ProviderID
	switch failure := s.JoinStatus.Value.Failure; {
	case s.JoinStatus.Err != nil:
		return append(checkJoinTimeout(s), Blocker{joinableCondition, s.JoinStatus.Err})
	case failure != "":
		return []Blocker{{joinableCondition, conditions.Waiting(bootstrapv1.BootstrapFailedReason, failure, 0)}}
	case node == nil || providerID == "" || node.Spec.ProviderID == "" || node.Spec.ProviderID == providerID:
		return checkJoinTimeout(s)
	}
	return []Blocker{{joinableCondition, conditions.Waiting(bootstrapv1.ProviderIDMismatchReason, fmt.Sprintf(
		"Node %s has providerID %s, but the Machine has %s, so Cluster API cannot match them; configure the cloud "+
			"controller manager to use the Machine's format, then delete the Machine and the Node. See %s",
		limits.Line(node.Name), limits.Line(node.Spec.ProviderID), providerID, docs.BootstrapProviderIDMismatch), 0)}}
}

// checkJoinTimeout reports a Machine that has not joined in time. The machine can still join later.
func checkJoinTimeout(s *state.State) []Blocker {
	if remaining, applies := untilJoinTimeout(s); !applies || remaining > 0 {
		return nil
	}
	advice := "check the conditions of its " + s.Owner.Value.InfrastructureKind +
		", its console output, and /var/log/k0smotron-bootstrap.log on the machine"
	if node := s.JoinStatus.Value.UnmatchedNode; node != nil {
		advice = "Node " + limits.Line(node.Name) + " exists, so check that both have the same spec.providerID"
	}
	return []Blocker{{joinableCondition, conditions.Waiting(bootstrapv1.JoinTimeoutReason, fmt.Sprintf(
		"%s has not joined within %s after its bootstrap data was created; %s. See %s",
		s.Owner.Value, s.JoinTimeout, advice, docs.BootstrapJoinTimeout), 0)}}
}

// untilJoinTimeout returns the time that a Machine has left to join, and whether the timeout applies.
// It counts from the creation of the bootstrap data: some providers report a machine as provisioned only after it joins.
func untilJoinTimeout(s *state.State) (time.Duration, bool) {
	if s.JoinTimeout == 0 || !s.TracksJoinStatus() || s.Owner.Value.Joined {
		return 0, false
	}
	return s.Secret.Value.CreationTimestamp.Add(s.JoinTimeout).Sub(s.Now), true
}

// joinPollDelay returns joinPollInterval until Cluster API has matched the Node, which for a controller happens after it
// has joined etcd. From then on, the Node watch is sufficient and the result is zero.
func joinPollDelay(s *state.State) time.Duration {
	if s.TracksJoinStatus() && s.Owner.Value.NodeName == "" && s.WorkloadErr == nil {
		return joinPollInterval
	}
	return 0
}
