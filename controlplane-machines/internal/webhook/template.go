// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/backup"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplanetemplate,mutating=false,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanetemplates,verbs=create;update,versions=v1beta2,name=validate.k0scontrolplanetemplate.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

// Template validates K0sControlPlaneTemplates.
type Template struct{}

var _ admission.Validator[*controlplanev1.K0sControlPlaneTemplate] = Template{}

// ValidateCreate checks the storage in the k0s configuration, and labels and annotations. The rest of the configuration
// depends on the version, which comes from the topology.
func (Template) ValidateCreate(
	_ context.Context, template *controlplanev1.K0sControlPlaneTemplate,
) (admission.Warnings, error) {
	return versionWarning(template), validateTemplate(&controlplanev1.K0sControlPlaneTemplate{}, template)
}

// ValidateUpdate validates the changed fields.
func (Template) ValidateUpdate(
	_ context.Context, before, after *controlplanev1.K0sControlPlaneTemplate,
) (admission.Warnings, error) {
	return versionWarning(after), validateTemplate(before, after)
}

// ValidateDelete allows every deletion.
func (Template) ValidateDelete(context.Context, *controlplanev1.K0sControlPlaneTemplate) (admission.Warnings, error) {
	return nil, nil
}

func versionWarning(template *controlplanev1.K0sControlPlaneTemplate) admission.Warnings {
	if template.Spec.Template.Spec.Version == "" {
		return nil
	}
	return admission.Warnings{"spec.template.spec.version has no effect: set spec.topology.version of the Cluster instead"}
}

func validateTemplate(before, after *controlplanev1.K0sControlPlaneTemplate) error {
	previous, current := before.Spec.Template, after.Spec.Template
	errs := validateTemplateStorage(previous.Spec.K0sConfigSpec, current.Spec.K0sConfigSpec)
	errs = append(errs, validateMetadata(metadataOfTemplate(previous), metadataOfTemplate(current))...)
	errs = append(
		errs,
		validateKonnectivity(
			field.NewPath("spec", "template", "spec"),
			current.Spec.Konnectivity,
			current.Spec.K0sConfigSpec,
		)...)
	errs = append(errs, backup.Validate(field.NewPath("spec", "template", "spec"),
		current.Spec.Backup, current.Spec.Jobs, current.Spec.K0sConfigSpec)...)
	return invalid("K0sControlPlaneTemplate", after.Name, errs)
}

func validateTemplateStorage(before, after bootstrapv1.K0sConfigSpec) field.ErrorList {
	if string(before.K0s.Raw) == string(after.K0s.Raw) && before.KineDataSourceSecret == after.KineDataSourceSecret {
		return nil
	}
	user, err := k0sconfig.Parse(after.K0s.Raw)
	if err == nil {
		err = k0sconfig.CheckForMachines(user, after.KineDataSourceSecret.Name != "")
	}
	return k0sconfig.FieldErrors(err, field.NewPath("spec", "template", "spec", "k0sConfigSpec", "k0s"))
}
