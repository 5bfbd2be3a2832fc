// SPDX-License-Identifier: Apache-2.0

package state

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/record"
)

// IssuanceRecord is stored on a bootstrap data Secret. It is also stored on both a JoinTokenRequest and its Secret,
// because either can be replaced or restored without the other.
var IssuanceRecord = record.Format[Issuance]{Key: contract.IssuanceAnnotation, Version: 1}

// Issuance identifies a join token, and the request or spec for which it was issued.
type Issuance struct {
	// ID is the public ID of the token, if there is one. A JoinTokenRequest records it before the token is created.
	ID string `json:"tokenID,omitempty"`
	// Request is "<namespace>/<cluster>/<name>" of a JoinTokenRequest. It invalidates a record copied from another one.
	Request string `json:"request,omitempty"`
	// Expires is zero until the token of a request has been created. Afterward, the token is never created again, so that
	// neither a reconcile nor a restored request can undo a revocation.
	Expires time.Time `json:"expires,omitzero"`
	// SpecHash is the [State.SpecHash] from which bootstrap data was created.
	SpecHash string `json:"specHash,omitempty"`
}

// CheckRecords returns a *conditions.WaitError if the record of the Secret is unreadable.
func (s *State) CheckRecords() error {
	if s.Secret.Value == nil {
		return nil
	}
	return checkIssuance(s.Secret.Value)
}

// CheckRecords is like [State.CheckRecords], for the request and its Secret.
func (s *TokenRequest) CheckRecords() error {
	if err := checkIssuance(s.Request); err != nil || s.Secret.Value == nil {
		return err
	}
	return checkIssuance(s.Secret.Value)
}

func checkIssuance(object metav1.Object) error {
	if err := IssuanceRecord.Check(object); err != nil {
		return conditions.Waiting(record.UnreadableReason, err.Error(), 0)
	}
	return nil
}
