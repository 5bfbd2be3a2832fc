// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"fmt"
	"path"
	"regexp"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// firstContainerdV3Minor is the first minor version of k0s that requires version 3 of containerd's configuration.
const firstContainerdV3Minor = 36

var containerdV2 = regexp.MustCompile(
	`(?m)^\s*(version\s*=\s*[12]\b|\[plugins\.["']io\.containerd\.grpc\.v1\.cri["'])`)

// containerdWarnings reports inline drop-ins that make k0s exit after its etcd member has joined. They are not rejected,
// because a machine image can have its own containerd configuration.
func containerdWarnings(spec controlplanev1.K0sControlPlaneSpec) admission.Warnings {
	version, _ := k0sversion.Parse(spec.Version) // parseSpec reports the error.
	if version.Minor() < firstContainerdV3Minor {
		return nil
	}
	var warnings admission.Warnings
	for i, file := range spec.K0sConfigSpec.Files {
		dropIn, _ := path.Match("/etc/k0s/containerd.d/*.toml", file.Path)
		if dropIn && containerdV2.MatchString(ptr.Deref(file.Content, "")) {
			warnings = append(warnings, fmt.Sprintf("spec.k0sConfigSpec.files[%d]: k0s %s does not start with a containerd "+
				"configuration older than version 3; convert %s in the same edit", i, spec.Version, file.Path))
		}
	}
	return warnings
}
