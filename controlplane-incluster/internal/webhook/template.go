// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplanetemplate,mutating=false,failurePolicy=ignore,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanetemplates,verbs=create;update,versions=v1beta2,name=validate.k0smotroncontrolplanetemplate.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

// Template returns warnings for K0smotronControlPlaneTemplates. It never rejects a template, because ClusterClass patches
// can still change the settings before a control plane is created.
type Template struct{}

var _ admission.Validator[*controlplanev1.K0smotronControlPlaneTemplate] = Template{}

// ValidateCreate warns about settings that have no effect and about invalid patches.
func (Template) ValidateCreate(
	_ context.Context, template *controlplanev1.K0smotronControlPlaneTemplate,
) (admission.Warnings, error) {
	spec := template.Spec.Template.Spec
	names := desired.Names{Namespace: template.Namespace, Cluster: template.Name}
	warnings, err := desired.CheckPatches(names, spec.ControlPlaneSettings)
	if err != nil {
		warnings = append(warnings, err.Error())
	}
	warnings = append(warnings, persistenceWarning(spec.ControlPlaneSettings)...)
	warnings = append(warnings, ignoredWarnings(spec.ControlPlaneSettings)...)
	if spec.Version != "" {
		warnings = append(warnings, "spec.version has no effect: set spec.topology.version of the Cluster instead")
	}
	for i, warning := range warnings {
		warnings[i] = "spec.template." + warning
	}
	return warnings, nil
}

// ValidateUpdate returns the same warnings as ValidateCreate.
func (t Template) ValidateUpdate(
	ctx context.Context, _, after *controlplanev1.K0smotronControlPlaneTemplate,
) (admission.Warnings, error) {
	return t.ValidateCreate(ctx, after)
}

// ValidateDelete allows every deletion.
func (Template) ValidateDelete(
	context.Context,
	*controlplanev1.K0smotronControlPlaneTemplate,
) (admission.Warnings, error) {
	return nil, nil
}
