// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotronrestore,mutating=false,failurePolicy=ignore,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotronrestores,verbs=create,versions=v1beta2,name=validate.k0smotronrestore.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

const restorePreviewTimeout = 5 * time.Second

// RestorePreview describes a K0smotronRestore in a dry run. It rejects nothing, because GitOps tools, moves and backup
// tools must be able to create a used request again. The controller checks the confirmation.
type RestorePreview func(context.Context, *controlplanev1.K0smotronRestore) ([]string, error)

// ValidateCreate returns the description as warnings.
func (describe RestorePreview) ValidateCreate(
	ctx context.Context, object *controlplanev1.K0smotronRestore,
) (admission.Warnings, error) {
	if request, _ := admission.RequestFromContext(ctx); describe == nil || !ptr.Deref(request.DryRun, false) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, restorePreviewTimeout)
	defer cancel()
	warnings, err := describe(ctx, object)
	if err != nil {
		warnings = []string{"Cannot preview this request: " + limits.Line(err.Error())}
	}
	return warnings, nil
}

// ValidateUpdate allows every update.
func (RestorePreview) ValidateUpdate(
	_ context.Context, _, _ *controlplanev1.K0smotronRestore,
) (admission.Warnings, error) {
	return nil, nil
}

// ValidateDelete allows every deletion.
func (RestorePreview) ValidateDelete(context.Context, *controlplanev1.K0smotronRestore) (admission.Warnings, error) {
	return nil, nil
}
