// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// recordKonnectivityDefault fixes the default of spec.konnectivity at creation, when old is nil. The default is stored outside
// the spec so that removing an explicit value reverts to it.
func recordKonnectivityDefault(controlPlane, old *controlplanev1.K0sControlPlane) {
	mode := controlplanev1.KonnectivityEnabled
	switch {
	case old != nil:
		mode = desired.KonnectivityDefault(old)
	case metav1.HasAnnotation(controlPlane.ObjectMeta, records.KonnectivityDefaultAnnotation): // Moved or restored.
		mode = desired.KonnectivityDefault(controlPlane)
	case desired.WithWorkerDefault(&controlPlane.Spec.K0sConfigSpec).RunsWorker():
		mode = controlplanev1.KonnectivityDisabled
	}
	metav1.SetMetaDataAnnotation(&controlPlane.ObjectMeta, records.KonnectivityDefaultAnnotation, string(mode))
}

// validateKonnectivity rejects a spec that both enables and disables konnectivity.
func validateKonnectivity(
	spec *field.Path, mode controlplanev1.KonnectivityMode, config bootstrapv1.K0sConfigSpec,
) field.ErrorList {
	if mode != controlplanev1.KonnectivityEnabled || desired.RunsKonnectivity(config) {
		return nil
	}
	return field.ErrorList{field.Invalid(spec.Child("konnectivity"), mode,
		"conflicts with --disable-components=konnectivity-server in k0sConfigSpec.args; remove one of them")}
}

// konnectivityWarnings reports settings that require konnectivity while it is disabled.
func konnectivityWarnings(controlPlane *controlplanev1.K0sControlPlane) admission.Warnings {
	spec := desired.ConfigSpec(controlPlane)
	if desired.RunsKonnectivity(spec) {
		return nil
	}
	var warnings admission.Warnings
	if !desired.WithWorkerDefault(&spec).RunsWorker() {
		warnings = append(warnings, "konnectivity is disabled and the controllers are not Nodes, so webhooks and metrics "+
			"fail unless the controllers have routes to pods and Services; set spec.konnectivity to Enabled")
	}
	config, _ := k0sconfig.Parse(spec.K0s.Raw) // Validation reports parse errors.
	if settings, _, _ := unstructured.NestedMap(config, "spec", "konnectivity"); len(settings) > 0 {
		warnings = append(warnings, "spec.k0sConfigSpec.k0s.spec.konnectivity has no effect because konnectivity is "+
			"disabled; set spec.konnectivity to Enabled to use it")
	}
	return warnings
}
