// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// lastKnownMinor is the newest k0s minor version whose flags are listed here. Later versions may have more.
const lastKnownMinor = 36

// validateFlags rejects flags with which k0s would not start, or would ignore another setting.
func validateFlags(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	var errs field.ErrorList
	path := specPath("controlPlaneFlags")
	if len(spec.Manifests) > 0 && slices.Contains(desired.DisabledComponents(spec.ControlPlaneSettings), "applier-manager") {
		errs = append(errs, field.Forbidden(path, "spec.manifests requires applier-manager; remove it from --disable-components"))
	}
	if version, err := k0sversion.Parse(spec.Version); err != nil || version.Minor() > lastKnownMinor {
		return errs
	}
	flags := controllerFlags()
	for i, flag := range spec.ControlPlaneFlags {
		if err := flags.Parse([]string{flag}); err != nil {
			errs = append(errs, field.Invalid(path.Index(i), flag, err.Error()+"; see k0s controller --help, and set flags "+
				"of Kubernetes components in the extraArgs of spec.k0sConfig"))
		}
	}
	return errs
}

// controllerFlags returns the flags of k0s controller that the CRD allows.
func controllerFlags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("k0s controller", pflag.ContinueOnError)
	flags.Usage = func() {}
	for _, name := range []string{
		"debug", "verbose", "enable-cloud-provider", "enable-k0s-cloud-provider", "enable-metrics-scraper",
		"ignore-pre-flight-checks",
	} {
		flags.Bool(name, false, "")
	}
	flags.String("cidr-range", "", "")
	flags.String("kube-controller-manager-extra-args", "", "")
	flags.StringToString("feature-gates", nil, "")
	flags.Uint16("k0s-cloud-provider-port", 0, "")
	flags.Duration("k0s-cloud-provider-update-frequency", 0, "")
	flags.Duration("api-server-stop-timeout", 0, "")
	flags.Func("disable-components", "", checkComponents)
	flags.Func("logging", "", checkLogLevels)
	return flags
}

func checkComponents(list string) error {
	for component := range strings.SplitSeq(list, ",") {
		if known := desired.AllComponents(); !slices.Contains(known, component) && component != "worker-config" {
			return fmt.Errorf("component %q must be one of %s", component, strings.Join(known, ", "))
		}
	}
	return nil
}

func checkLogLevels(list string) error {
	known := []string{
		"containerd", "etcd", "konnectivity-server", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet",
	}
	for pair := range strings.SplitSeq(strings.Trim(list, "[]"), ",") {
		if component, _, found := strings.Cut(pair, "="); !found || !slices.Contains(known, component) {
			return errors.New("each item must be component=level, with one of " + strings.Join(known, ", "))
		}
	}
	return nil
}
