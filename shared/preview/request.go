// SPDX-License-Identifier: Apache-2.0

package preview

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/k0smotron/k0smotron/shared/limits"
)

const requestTimeout = 5 * time.Second

// Request is a validator that describes a one-time request in a dry run. It rejects nothing, because GitOps tools, moves
// and backup tools must be able to create a used request again. The controller checks the confirmation.
type Request[T runtime.Object] func(context.Context, T) ([]string, error)

// ValidateCreate returns the description as warnings.
func (describe Request[T]) ValidateCreate(ctx context.Context, object T) (admission.Warnings, error) {
	if request, _ := admission.RequestFromContext(ctx); describe == nil || !ptr.Deref(request.DryRun, false) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	warnings, err := describe(ctx, object)
	if err != nil {
		warnings = []string{"Cannot preview this request: " + limits.Line(err.Error())}
	}
	return warnings, nil
}

// ValidateUpdate allows every update.
func (Request[T]) ValidateUpdate(_ context.Context, _, _ T) (admission.Warnings, error) {
	return nil, nil
}

// ValidateDelete allows every deletion.
func (Request[T]) ValidateDelete(context.Context, T) (admission.Warnings, error) { return nil, nil }
