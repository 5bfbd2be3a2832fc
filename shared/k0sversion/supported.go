// SPDX-License-Identifier: Apache-2.0

package k0sversion

import "fmt"

// oldest returns the minimum patch releases of the two oldest supported minor versions. They are the first releases
// that add etcd members as learners and name each controller's Lease after the controller.
func oldest() []Version {
	return []Version{{minor: 35, patch: 5, text: "v1.35.5"}, {minor: 36, patch: 1, text: "v1.36.1"}}
}

// CheckSupported returns an error that names the minimum version if v is too old.
func CheckSupported(v Version) error {
	minimum := oldest()[0]
	for _, release := range oldest() {
		if release.minor <= v.minor {
			minimum = release
		}
	}
	if v.Compare(minimum) < 0 {
		return fmt.Errorf("version %s is too old: use %s or later", v, minimum)
	}
	return nil
}
