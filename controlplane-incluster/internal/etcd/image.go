// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/k0smotron/k0smotron/shared/etcddb"
)

// Image is the default etcd image. Its version matches the etcd in k0s 1.35 and 1.36.
const Image = etcddb.Image

// minVersion is the first etcd release with all the flags and health endpoints that the provider uses.
const minVersion = "3.6.0"

// CheckImage returns an error if the etcd version of image is too old. A tag that is not a version is accepted.
func CheckImage(image string) error {
	if release := imageVersion(image); release != nil && release.LessThan(version.MustParseGeneric(minVersion)) {
		return fmt.Errorf(
			"etcd v%s is too old; use v%s or later, or remove the field to use %s",
			release,
			minVersion,
			Image,
		)
	}
	return nil
}

// CheckUpgrade returns an error if the image change skips or downgrades a minor version, which etcd does not support.
// Tags that are not versions are accepted.
func CheckUpgrade(current, next string) error {
	from, to := imageVersion(current), imageVersion(next)
	ahead := MinorsAhead(current, next)
	switch {
	case ahead < 0:
		return fmt.Errorf("etcd v%s cannot read data written by v%s; use v%d.%d or later",
			to, from, from.Major(), from.Minor())
	case ahead > 1:
		return fmt.Errorf("etcd must be upgraded one minor version at a time, and v%s is in use; upgrade to v%d.%d first",
			from, from.Major(), from.Minor()+1)
	}
	return nil
}

// CheckData returns an error if image is too old for a database with the given storage version.
func CheckData(storageVersion, image string) error {
	if MinorsAhead(":"+storageVersion, image) < 0 {
		return fmt.Errorf("%s cannot read data of etcd %.20s; set spec.storage.etcd.image to that minor version",
			image, storageVersion)
	}
	return nil
}

// MinorsAhead returns the minor version of next minus the minor version of current. It returns 0 if either tag is not a
// version or the major versions differ.
func MinorsAhead(current, next string) int {
	from, to := imageVersion(current), imageVersion(next)
	if from == nil || to == nil || from.Major() != to.Major() {
		return 0
	}
	return int(to.Minor()) - int(from.Minor())
}

// HasVersion reports whether the version of an image is known, so that [CheckImage] and [CheckUpgrade] can check it.
func HasVersion(image string) bool { return imageVersion(image) != nil }

// imageVersion parses the tag of an image. It returns nil if the tag is not a version.
func imageVersion(image string) *version.Version {
	name, _, _ := strings.Cut(image, "@")
	_, tag, _ := strings.Cut(name[strings.LastIndex(name, "/")+1:], ":")
	release, err := version.ParseGeneric(tag)
	if err != nil {
		return nil
	}
	return release
}
