// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// validateInstall rejects new files and arguments with which no controller could start.
func validateInstall(before, after controlplanev1.K0sControlPlaneSpec) field.ErrorList {
	var errs field.ErrorList
	path := field.NewPath("spec", "k0sConfigSpec")
	for i, file := range after.K0sConfigSpec.Files {
		if desired.IsReservedPath(file.Path) {
			errs = append(errs, field.Invalid(path.Child("files").Index(i).Child("path"), file.Path,
				"is written by k0smotron; choose another path"))
		}
	}
	version, _ := k0sversion.Parse(after.Version) // parseSpec reports the error.
	for i, argument := range after.K0sConfigSpec.Args {
		err := k0sconfig.CheckControllerFlag(version, string(argument))
		if err != nil && !slices.Contains(before.K0sConfigSpec.Args, argument) {
			errs = append(errs, field.Invalid(path.Child("args").Index(i), argument, err.Error()))
		}
	}
	return errs
}

// pinnedBinaryWarning reports a change of the version that leaves the source of the k0s binary unchanged. It is not an
// error, because the content of an image or a URL can change.
func pinnedBinaryWarning(before, after controlplanev1.K0sControlPlaneSpec) admission.Warnings {
	previous, current := before.K0sConfigSpec, after.K0sConfigSpec
	var source string
	switch checksums := current.DownloadOptions.Checksums; {
	case before.Version == after.Version:
		return nil
	case ptr.Deref(current.PreInstalledK0s, false) &&
		before.MachineTemplate.Spec.InfrastructureRef == after.MachineTemplate.Spec.InfrastructureRef:
		source = "the machine image in spec.machineTemplate.spec.infrastructureRef"
	case current.DownloadURL != "" && current.DownloadURL == previous.DownloadURL &&
		!strings.Contains(current.DownloadURL, "{version}"):
		source = "spec.k0sConfigSpec.downloadURL"
	case len(checksums) > 0 && slices.Equal(checksums, previous.DownloadOptions.Checksums):
		source = "spec.k0sConfigSpec.downloadOptions.checksums"
	default:
		return nil
	}
	effect := "new Machines do not join"
	if after.UpdateStrategy == controlplanev1.UpdateStrategyInPlace {
		effect = "the update fails"
	}
	return admission.Warnings{"spec.version changed, but " + source + " did not; " + effect + " unless it " +
		"matches k0s " + after.Version}
}

// hasNeverRun reports whether the controller has confirmed that no Machine exists yet. Immutable settings can then still
// be corrected, for example if they contradict the Cluster.
func hasNeverRun(controlPlane *controlplanev1.K0sControlPlane) bool {
	return ptr.Deref(controlPlane.Status.Replicas, 1) == 0 && !controlPlane.Initialized() &&
		identity.Format().Check(controlPlane) == nil && !identity.Annotated(controlPlane).Initialized()
}
