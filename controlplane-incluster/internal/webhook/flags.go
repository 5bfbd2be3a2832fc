// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// validateFlags rejects flags with which k0s would not start, or would ignore another setting.
func validateFlags(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	var errs field.ErrorList
	path := specPath("controlPlaneFlags")
	if len(spec.Manifests) > 0 &&
		slices.Contains(desired.DisabledComponents(spec.ControlPlaneSettings), "applier-manager") {
		errs = append(
			errs,
			field.Forbidden(path, "spec.manifests requires applier-manager; remove it from --disable-components"),
		)
	}
	if settings := spec.ControlPlaneSettings; desired.RunsAutopilot(settings) &&
		slices.Contains(desired.DisabledComponents(settings), "autopilot") {
		errs = append(errs, field.Forbidden(path,
			"spec.workerUpdateStrategy InPlace requires autopilot; remove it from --disable-components"))
	}
	version, _ := k0sversion.Parse(spec.Version) // effectiveConfig reports an invalid version.
	for i, flag := range spec.ControlPlaneFlags {
		if name, _, _ := strings.Cut(flag, "="); slices.Contains([]string{"--env", "--force", "--start"}, name) {
			errs = append(errs, field.Invalid(path.Index(i), name,
				"is a flag of k0s install, which pods do not run; remove it, and set environment variables with spec.patches"))
		} else if err := k0sconfig.CheckControllerFlag(version, flag); err != nil {
			errs = append(errs, field.Invalid(path.Index(i), flag, err.Error()))
		}
	}
	return errs
}

func unknownSettingWarnings(spec controlplanev1.K0smotronControlPlaneSpec) []string {
	version, _ := k0sversion.Parse(spec.Version) // effectiveConfig reports an invalid version.
	return append(k0sconfig.Warnings(version, spec.K0sConfig.Raw, configPath()),
		k0sconfig.FlagWarnings(version, spec.ControlPlaneFlags, specPath("controlPlaneFlags"))...)
}
