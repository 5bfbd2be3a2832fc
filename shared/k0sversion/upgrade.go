// SPDX-License-Identifier: Apache-2.0

package k0sversion

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// CheckChange returns an error unless the new version is supported and passes [CheckRollout]. The previous spec is not
// considered, so a version that never ran can be reverted.
func CheckChange(running []clusterv1.StatusVersion, to Version) error {
	var versions []Version
	for _, status := range running {
		if version, err := Parse(status.Version); err == nil {
			versions = append(versions, version)
		}
	}
	return errors.Join(CheckSupported(to), CheckRollout(versions, to))
}

// CheckRollout returns an error unless a controller with the new version may join controllers with the running
// versions. A minor upgrade can be reverted until the last controller of the old minor version is gone, because
// Kubernetes and etcd support running the two versions together.
func CheckRollout(running []Version, to Version) error {
	if len(running) == 0 {
		return nil
	}
	if newest := slices.MaxFunc(running, Version.Compare); newest.minor > to.minor+1 {
		return CheckUpgrade(newest, to)
	}
	return CheckUpgrade(slices.MinFunc(running, Version.Compare), to)
}

// CheckUpgrade rejects minor version downgrades and upgrades that skip a minor version, because Kubernetes components
// support a skew of one minor version. Patch and build numbers may change in either direction.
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

// Reported formats the running version for the status, in the same format as spec. It includes the running build number
// only if spec has a build number. Cluster API compares the two strings and would treat a different format as a pending
// upgrade.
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
