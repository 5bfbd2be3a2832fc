// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"fmt"
	"time"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// tokenCheckInterval is how often an unexpired token is looked up in the workload cluster, whose Secrets are not watched.
const tokenCheckInterval = 5 * time.Minute

const revocationRetryInterval = 15 * time.Second

const renewalAdvice = "; to get a new token, delete this JoinTokenRequest and create it again"

// RequestAction is the next step for a JoinTokenRequest.
type RequestAction int

// The steps in the life of a JoinTokenRequest.
const (
	// KeepRequest leaves the token unchanged.
	KeepRequest RequestAction = iota
	// ReserveTokenID records a new token ID on the request.
	ReserveTokenID
	// IssueToken creates the token in the workload cluster and records its expiration.
	IssueToken
	// PublishToken creates or repairs the request's Secret.
	PublishToken
	// FinalizeRequest revokes the token if it was found, deletes the Secret and removes the finalizer.
	FinalizeRequest
)

// NextForRequest returns the next step for a JoinTokenRequest, or the reason why its token is not usable.
func NextForRequest(s *state.TokenRequest) (RequestAction, error) {
	switch err := cmp.Or(s.Cluster.Err, s.Secret.Err, s.CheckRecords()); {
	case err != nil:
		return KeepRequest, err
	case s.Deleting():
		return finalizeRequest(s)
	case s.Expired():
		return KeepRequest, conditions.Waiting(k0smotronv1.ExpiredReason,
			"the token expired at "+s.Issuance().Expires.UTC().Format(time.RFC3339)+renewalAdvice, 0)
	case s.PausedBy() != "":
		return KeepRequest, nil
	}
	switch err := checkRequest(s); {
	case err != nil:
		return KeepRequest, err
	case s.Issuance().ID == "":
		return ReserveTokenID, nil
	case !s.Issued():
		return IssueToken, nil
	case s.ActiveToken() == nil:
		return KeepRequest, conditions.Waiting(k0smotronv1.RevokedReason, "the workload cluster no longer has the token, "+
			"because the token was revoked or the cluster was restored from an older backup"+renewalAdvice, 0)
	}
	return PublishToken, nil
}

func checkRequest(s *state.TokenRequest) error {
	switch name := s.Request.Spec.ClusterName; {
	case s.Cluster.Value == nil:
		return conditions.Waiting(contract.WaitingForCluster,
			"waiting for Cluster "+name+" (cluster.x-k8s.io) to exist in this namespace", 0)
	case !s.Cluster.Value.DeletionTimestamp.IsZero() && !s.Issued():
		return conditions.Waiting(contract.WaitingForCluster,
			"Cluster "+name+" is being deleted; create it again, or delete this JoinTokenRequest", 0)
	case s.Secret.Value != nil && !s.HasSecret() && s.ActiveToken() != nil:
		return conditions.Waiting(bootstrapv1.SecretNameConflictReason, "the token is still valid, but Secret "+
			s.Request.Name+" was replaced and is no longer owned by this JoinTokenRequest; if its content is not needed, "+
			"delete the Secret to have it re-created with the same token", conflictPollInterval)
	case s.Secret.Value != nil && !s.HasSecret():
		return conditions.Waiting(bootstrapv1.SecretNameConflictReason, "Secret "+s.Request.Name+
			" exists but is not owned by this JoinTokenRequest; use another name for the request", conflictPollInterval)
	case !contract.ControlPlaneInitialized(s.Cluster.Value):
		return conditions.Waiting(contract.WaitingForControlPlane,
			"waiting for the control plane of Cluster "+name+" to be initialized", 0)
	}
	return cmp.Or(s.JoinInfo.Err, s.BootstrapSecret.Err)
}

func finalizeRequest(s *state.TokenRequest) (RequestAction, error) {
	if cause := s.PausedBy(); cause != "" {
		return KeepRequest, RevocationPending(cause)
	}
	if err := s.BootstrapSecret.Err; err != nil && s.MustRevoke() {
		return KeepRequest, RevocationPending(conditions.FromError(err).Message)
	}
	return FinalizeRequest, nil
}

// RevocationPending returns the blocker for a deleted request whose token cannot be revoked yet.
func RevocationPending(cause string) error {
	return conditions.Waiting(k0smotronv1.RevocationPendingReason,
		fmt.Sprintf("the token is not revoked yet: %s; see %s", cause, docs.BootstrapRevocation), revocationRetryInterval)
}

// RequestRequeueAfter returns the time until the token must be checked again, or 0 if it has expired.
func RequestRequeueAfter(s *state.TokenRequest) time.Duration {
	if !s.Issued() {
		return tokenCheckInterval
	}
	return min(tokenCheckInterval, max(0, s.Issuance().Expires.Sub(s.Now)))
}
