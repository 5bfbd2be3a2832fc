// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Release returns the k0s release that the spec selects. It is zero if spec.version is invalid. It lacks a build
// number only if a fixed URL determines the build.
func Release(controlPlane *controlplanev1.K0sControlPlane) k0sversion.Version {
	version, err := k0sversion.Parse(controlPlane.Spec.Version)
	if err != nil {
		return k0sversion.Version{}
	}
	install := &controlPlane.Spec.K0sConfigSpec.InstallSpec
	version = version.WithBuild(install.K0sBuild)
	if _, exact := version.Build(); exact || install.DownloadURL == "" ||
		strings.Contains(install.DownloadURL, "{version}") {
		version, _ = k0sversion.Parse(version.Release())
	}
	return version
}

// InPlaceUnsupported returns the reason why controllers with this spec can never be updated in place, or "". A missing
// checksum is not such a reason: it blocks the update, so that an oversight does not replace Machines.
func InPlaceUnsupported(spec bootstrapv1.K0sConfigSpec) string {
	if disabled, _ := DisabledComponents(spec); slices.Contains(disabled, "autopilot") {
		return "spec.k0sConfigSpec.args disables autopilot"
	}
	if err := spec.CheckInPlace(); err != nil {
		return "spec.k0sConfigSpec." + err.Error()
	}
	return ""
}

// RequiresNewMachine reports whether the infrastructure template or spec.rollout makes a Machine outdated.
func (c Comparison) RequiresNewMachine(machine *clusterv1.Machine, infrastructure *unstructured.Unstructured) bool {
	return templateReason(c.params, infrastructure) != "" || c.ageReason(machine, records.Machine.Get(machine)) != ""
}

// HasSameSettings reports whether the hash on a Machine matches spec.k0sConfigSpec, apart from the fields that select
// the k0s binary. The Machine's values of those fields are taken from its config.
func (c Comparison) HasSameSettings(machine *clusterv1.Machine, config *bootstrapv1.K0sControllerConfig) bool {
	recorded := records.Machine.Get(machine).InputsHash
	if recorded == c.Digest.hash {
		return true
	}
	spec := ConfigSpec(c.params.ControlPlane)
	spec.SetReleaseInputs(&config.Spec.InstallSpec)
	hash, err := InputsHash(spec)
	return err == nil && hash == recorded
}

// ConfigWithRelease returns a copy of config with the version and the k0s binary that the spec selects.
func ConfigWithRelease(p Params, config *bootstrapv1.K0sControllerConfig) *bootstrapv1.K0sControllerConfig {
	updated := config.DeepCopy()
	updated.Spec.Version = p.ControlPlane.Spec.Version
	updated.Spec.SetReleaseInputs(&p.ControlPlane.Spec.K0sConfigSpec.InstallSpec)
	return updated
}

// SetRelease records on a Machine that it runs the desired release. inputsHash is the result of [InputsHash].
func SetRelease(p Params, machine *clusterv1.Machine, inputsHash string) {
	machine.Spec.Version = p.ControlPlane.Spec.Version
	records.EditMachine(machine, func(c *records.Controller) { c.InputsHash = inputsHash })
	delete(machine.Annotations, records.InPlace.Key)
	delete(machine.Annotations, controlplanev1.UnconfirmedBinaryAnnotation)
}

// binaryFingerprint identifies the release, the URL and the checksums that the spec selects.
func binaryFingerprint(controlPlane *controlplanev1.K0sControlPlane) string {
	install := &controlPlane.Spec.K0sConfigSpec.InstallSpec
	sum := sha256.Sum256(
		fmt.Appendln(nil, Release(controlPlane).Release(), install.DownloadURL, install.DownloadOptions.Checksums))
	return hex.EncodeToString(sum[:8])
}
