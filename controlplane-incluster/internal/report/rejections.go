// SPDX-License-Identifier: Apache-2.0

package report

import (
	"errors"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// isRejection reports whether admission denied a write. Webhooks and policies choose their own status codes, and the
// built-in plugins share theirs with RBAC, so only the message distinguishes them.
func isRejection(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		return false
	}
	message := status.Error()
	return strings.Contains(message, "denied the request") || strings.Contains(message, "denied request") ||
		apierrors.IsForbidden(status) && !strings.Contains(message, `forbidden: User "`)
}

// failure reports a failed write.
func failure(err error) conditions.Result {
	if !isRejection(err) {
		return conditions.FromError(err)
	}
	return conditions.False(controlplanev1.RejectedReason, conditions.Stable(err.Error())+"; see "+docs.AdmissionPolicies)
}

// firstRejection returns the error of a rejected write, or nil.
func firstRejection(p *plan.Plan) error {
	for _, condition := range slices.Sorted(maps.Keys(p.Failed)) {
		if isRejection(p.Failed[condition]) {
			return p.Failed[condition]
		}
	}
	return nil
}

// rejectedChange reports a rejected write in ConfigurationApplied, whichever object it was for.
func rejectedChange(rule conditions.Rule[input]) conditions.Rule[input] {
	return conditions.Rule[input]{Type: rule.Type, Evaluate: func(in input) conditions.Result {
		if err := firstRejection(in.plan); err != nil {
			return failure(err)
		}
		return rule.Evaluate(in)
	}}
}
