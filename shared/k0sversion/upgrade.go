// SPDX-License-Identifier: Apache-2.0

package k0sversion

import (
	"errors"
	"fmt"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// CheckChange says whether a control plane on which versions run may be asked for another one: it has to be supported, and
// to follow each of those. Whatever was asked for and never ran can be taken back.
func CheckChange(running []clusterv1.StatusVersion, to Version) error {
	errs := []error{CheckSupported(to)}
	for _, status := range running {
		if from, err := Parse(status.Version); err == nil {
			errs = append(errs, CheckUpgrade(from, to))
		}
	}
	return errors.Join(errs...)
}

// CheckUpgrade says whether a control plane may go from one version to the
// other: never to a lower minor, and at most one minor up at a time, because
// Kubernetes components support a skew of one. Patches and builds may move
// both ways within a minor. The error names the version to go to first.
func CheckUpgrade(from, to Version) error {
	switch {
	case to.minor < from.minor:
		return fmt.Errorf("version %s has a lower minor version than %s: Kubernetes cannot be downgraded", to, from)
	case to.minor > from.minor+1:
		return fmt.Errorf("version %s skips a minor version after %s: upgrade to v1.%d first", to, from, from.minor+1)
	default:
		return nil
	}
}

// Reported is the running version in the form in which the spec states its
// own, as it belongs in status. Without a build number in the spec it is left
// out (Cluster API compares the strings, and an extra build number would read
// as a pending upgrade); with one the build that runs is reported, never the
// wished one.
func Reported(spec, running Version) string {
	text := running.Kubernetes()
	if _, written := spec.Build(); written {
		text = running.Release()
	} else if spec.text != spec.Kubernetes() {
		text = running.Kubelet()
	}
	if strings.Contains(spec.text, "-") {
		text = strings.Replace(text, "+", "-", 1)
	}
	return text
}
