// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

const configKind, templateKind = "K0sWorkerConfig", "K0sWorkerConfigTemplate"

func isBootstrapKind(ref clusterv1.ContractVersionedObjectReference, kind string) bool {
	return ref.APIGroup == bootstrapv1.GroupVersion.Group && ref.Kind == kind
}

// release is a k0s version and the config that specifies its download.
type release struct {
	version k0sversion.Version
	spec    bootstrapv1.K0sWorkerConfigSpec
}

// newRelease returns an error if autopilot cannot install the release.
func newRelease(machineVersion string, spec bootstrapv1.K0sWorkerConfigSpec) (release, error) {
	version, err := bootstrapdata.ResolveVersion(spec.Version, machineVersion, spec.InstallSpec)
	if err == nil {
		err = spec.CheckInPlace()
	}
	return release{version: version, spec: spec}, err
}

// digest changes with the version, the URL and the checksums.
func (r release) digest() string {
	sum := sha256.Sum256(fmt.Appendln(nil, r.version.Release(), r.spec.DownloadURL, r.spec.DownloadOptions.Checksums))
	return hex.EncodeToString(sum[:6])
}

// buildUnknown reports whether downloadURL may serve another build than the default. Autopilot completes an update only
// if the Plan specifies the build that the new binary reports.
func (r release) buildUnknown() bool {
	_, specified := r.version.Build()
	return !specified && r.spec.DownloadURL != "" && !strings.Contains(r.spec.DownloadURL, "{version}")
}

// checkConfig returns an error if current differs in a field that autopilot cannot apply.
func (r release) checkConfig(current bootstrapv1.K0sWorkerConfigSpec) error {
	current.Version = r.spec.Version
	current.SetReleaseInputs(&r.spec.InstallSpec)
	if !equality.Semantic.DeepEqual(current, r.spec) {
		return errors.New("fields other than version, k0sBuild, downloadURL and downloadOptions have changed")
	}
	return nil
}

// checkStep rejects skipping a minor version, and minor downgrades, because the kubelet and containerd migrate their
// state on disk.
func (r release) checkStep(kubeletVersion string) error {
	running, err := k0sversion.Parse(kubeletVersion)
	if err != nil {
		return errors.New("the kubelet does not report a k0s version")
	}
	if step := r.version.Minor() - running.Minor(); step < 0 || step > 1 {
		return fmt.Errorf("a worker that runs %s cannot change to %s in place", running.Kubernetes(), r.version.Kubernetes())
	}
	return nil
}
