// SPDX-License-Identifier: Apache-2.0

package report

import (
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// SetRequestStatus sets the status of a JoinTokenRequest. err is the blocker or the failure of the reconcile, if any.
func SetRequestStatus(s *state.TokenRequest, err error) {
	if issuance := s.Issuance(); s.Issued() {
		s.Request.Status.TokenID, s.Request.Status.ExpirationTime = issuance.ID, metav1.NewTime(issuance.Expires)
	}
	paused := conditions.False(clusterv1.NotPausedReason, "")
	if causes := s.PausedBy(); causes != "" {
		paused = conditions.True(clusterv1.PausedReason, causes)
	}
	usable := requestReady(s, err)
	created := usable
	if s.HasSecret() {
		created = conditions.True(bootstrapv1.AvailableReason, "")
	}
	conditions.Set(s.Request, bootstrapv1.ReadyCondition, usable)
	conditions.Set(s.Request, k0smotronv1.SecretCreatedCondition, created)
	conditions.Set(s.Request, bootstrapv1.PausedCondition, paused)
}

func requestReady(s *state.TokenRequest, err error) conditions.Result {
	switch {
	case err == nil && s.HasSecret() && s.ActiveToken() != nil:
		return conditions.True(bootstrapv1.ReadyReason, "")
	case err == nil && !s.HasSecret() && s.PausedBy() != "":
		return conditions.False(clusterv1.PausedReason, s.PausedBy())
	case err == nil:
		return conditions.Unchanged()
	case errors.Is(err, s.BootstrapSecret.Err) && s.HasSecret() && conditions.IsTrue(s.Request, bootstrapv1.ReadyCondition):
		return conditions.Unchanged() // A lost connection, as after a restart of the manager, does not invalidate a token.
	}
	return conditions.FromError(err)
}
