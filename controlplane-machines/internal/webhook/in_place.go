// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
)

// inPlaceWarnings reports settings that prevent in-place updates or make them disruptive.
func inPlaceWarnings(controlPlane *controlplanev1.K0sControlPlane) admission.Warnings {
	spec := &controlPlane.Spec
	if spec.UpdateStrategy != controlplanev1.UpdateStrategyInPlace {
		if spec.InPlaceUpdate == (controlplanev1.InPlaceUpdateSpec{}) {
			return nil
		}
		return admission.Warnings{"spec.inPlaceUpdate has no effect unless spec.updateStrategy is InPlace"}
	}
	if reason := desired.InPlaceUnsupported(spec.K0sConfigSpec); reason != "" {
		return admission.Warnings{"spec.updateStrategy is InPlace, but upgrades replace the Machines: " + reason}
	}
	var warnings admission.Warnings
	if spec.K0sConfigSpec.DownloadURL != "" && len(spec.K0sConfigSpec.DownloadOptions.Checksums) == 0 {
		warnings = append(warnings, "in-place updates from spec.k0sConfigSpec.downloadURL are blocked until "+
			"spec.k0sConfigSpec.downloadOptions.checksums is set")
	}
	if controlPlane.DesiredReplicas() == 1 {
		warnings = append(warnings, "an in-place update of the only controller interrupts the API, and requires a manual "+
			"repair if the new k0s binary does not start; use 3 replicas or updateStrategy Recreate to avoid this")
	}
	return warnings
}
