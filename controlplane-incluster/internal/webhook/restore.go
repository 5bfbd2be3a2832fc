// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/preview"
)

// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotronrestore,mutating=false,failurePolicy=ignore,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotronrestores,verbs=create,versions=v1beta2,name=validate.k0smotronrestore.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

// RestorePreview describes a K0smotronRestore in a dry run.
type RestorePreview = preview.Request[*controlplanev1.K0smotronRestore]
