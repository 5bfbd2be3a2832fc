// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"slices"
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
)

const (
	disableComponentsFlag = "--disable-components="
	konnectivityComponent = "konnectivity-server"
)

// KonnectivityDefault returns the default that was recorded when the control plane was created. Without a record it is k0s's
// own default, Enabled.
func KonnectivityDefault(controlPlane *controlplanev1.K0sControlPlane) controlplanev1.KonnectivityMode {
	if controlPlane.Annotations[records.KonnectivityDefaultAnnotation] == string(controlplanev1.KonnectivityDisabled) {
		return controlplanev1.KonnectivityDisabled
	}
	return controlplanev1.KonnectivityEnabled
}

// ConfigSpec returns spec.k0sConfigSpec with spec.konnectivity, or its default, applied to the arguments.
func ConfigSpec(controlPlane *controlplanev1.K0sControlPlane) bootstrapv1.K0sConfigSpec {
	spec := controlPlane.Spec.K0sConfigSpec
	mode := cmp.Or(controlPlane.Spec.Konnectivity, KonnectivityDefault(controlPlane))
	if mode == controlplanev1.KonnectivityEnabled || !RunsKonnectivity(spec) {
		return spec
	}
	// A K0sControllerConfig accepts each flag only once, so the user's list is extended.
	components, index := DisabledComponents(spec)
	flag := bootstrapv1.ControllerArg(disableComponentsFlag + strings.Join(append(components, konnectivityComponent), ","))
	spec.Args = slices.Clone(spec.Args)
	if index < 0 {
		spec.Args = append(spec.Args, flag)
	} else {
		spec.Args[index] = flag
	}
	return spec
}

// RunsKonnectivity reports whether a controller with these arguments runs the konnectivity server.
func RunsKonnectivity(spec bootstrapv1.K0sConfigSpec) bool {
	components, _ := DisabledComponents(spec)
	return !slices.Contains(components, konnectivityComponent)
}

// DisabledComponents returns the values of --disable-components and the index of that argument, or -1.
func DisabledComponents(spec bootstrapv1.K0sConfigSpec) ([]string, int) {
	for i, argument := range spec.Args {
		if list, found := strings.CutPrefix(string(argument), disableComponentsFlag); found {
			return strings.FieldsFunc(strings.Trim(list, `"'`), func(r rune) bool { return r == ',' }), i
		}
	}
	return nil, -1
}
