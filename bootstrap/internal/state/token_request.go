// SPDX-License-Identifier: Apache-2.0

package state

import (
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

var tokenIDPattern = regexp.MustCompile(`^[a-z0-9]{6}$`)

// TokenRequest is the snapshot of a JoinTokenRequest and its related objects.
type TokenRequest struct {
	// Request is the object being reconciled.
	Request *k0smotronv1.JoinTokenRequest
	// Now is the time of the snapshot.
	Now time.Time
	// Cluster is the request's Cluster, or nil.
	Cluster Observation[*clusterv1.Cluster]
	// Secret is the Secret with the request's name, or nil. HasSecret reports whether it belongs to the request.
	Secret Observation[*corev1.Secret]
	// JoinInfo contains the endpoint and the CA.
	JoinInfo Observation[contract.JoinInfo]
	// BootstrapSecret is the workload cluster's Secret for the recorded ID, or nil. The error includes connection failures.
	BootstrapSecret Observation[*corev1.Secret]
}

// Issuance returns the recorded token, or the zero value.
func (s *TokenRequest) Issuance() Issuance {
	issuance := s.issuanceOn(s.Request)
	if issuance.ID == "" && s.HasSecret() {
		issuance = s.issuanceOn(s.Secret.Value)
	}
	if issuance.ID == "" && !metav1.HasAnnotation(s.Request.ObjectMeta, contract.IssuanceAnnotation) {
		// `kubectl replace` removes the annotation but keeps the status. The Secret of an expired token is not recreated.
		return Issuance{ID: s.Request.Status.TokenID, Expires: s.Request.Status.ExpirationTime.Time}
	}
	return issuance
}

// Annotation returns the value of contract.IssuanceAnnotation for a token.
func (s *TokenRequest) Annotation(issuance Issuance) string {
	issuance.Request, issuance.Expires = s.requestKey(), issuance.Expires.UTC()
	return IssuanceRecord.Encode(issuance)
}

func (s *TokenRequest) requestKey() string {
	return s.Request.Namespace + "/" + s.Request.Spec.ClusterName + "/" + s.Request.Name
}

func (s *TokenRequest) issuanceOn(object metav1.Object) Issuance {
	issuance := IssuanceRecord.Get(object)
	if issuance.Request != s.requestKey() || !tokenIDPattern.MatchString(issuance.ID) {
		return Issuance{}
	}
	return issuance
}

// HasSecret reports whether the Secret exists and belongs to the request. A restored Secret may have no owner.
func (s *TokenRequest) HasSecret() bool {
	secret := s.Secret.Value
	return secret != nil && (metav1.IsControlledBy(secret, s.Request) ||
		metav1.GetControllerOf(secret) == nil && s.issuanceOn(secret).ID != "")
}

// Issued reports whether the token has been created, even if it is no longer valid.
func (s *TokenRequest) Issued() bool { return !s.Issuance().Expires.IsZero() }

// Expired reports whether the token has expired.
func (s *TokenRequest) Expired() bool { return s.Issued() && !s.Now.Before(s.Issuance().Expires) }

// MustRevoke reports whether the request's deletion must wait for the revocation, because an unreachable cluster could
// return and accept the token.
func (s *TokenRequest) MustRevoke() bool {
	return s.Issued() && !s.Expired() && s.Cluster.Value != nil && s.Cluster.Value.DeletionTimestamp.IsZero()
}

// Deleting reports whether the request is being deleted.
func (s *TokenRequest) Deleting() bool { return !s.Request.DeletionTimestamp.IsZero() }

// PausedBy describes why the request is paused. It returns "" if the request is not paused.
func (s *TokenRequest) PausedBy() string {
	return strings.Join(contract.PauseCauses(s.Cluster.Value, s.Request), ", ")
}

// Description identifies the request's token in the workload cluster.
func (s *TokenRequest) Description() string {
	return "Worker bootstrap token for JoinTokenRequest " + s.Request.Name
}

// OwnsBootstrapSecret reports whether BootstrapSecret was created for this request. Users can write the recorded ID, and
// must not be able to read or revoke another token that way.
func (s *TokenRequest) OwnsBootstrapSecret() bool {
	secret := s.BootstrapSecret.Value
	return secret != nil && string(secret.Data[jointoken.DescriptionKey]) == s.Description()
}

// ActiveToken returns the request's token from the workload cluster, or nil if the token is missing or unusable.
func (s *TokenRequest) ActiveToken() *jointoken.Record {
	if !s.OwnsBootstrapSecret() || !s.BootstrapSecret.Value.DeletionTimestamp.IsZero() {
		return nil
	}
	record, err := jointoken.ParseBootstrapSecret(s.BootstrapSecret.Value)
	if err != nil || record.Token.ID != s.Issuance().ID {
		return nil
	}
	return &record
}
