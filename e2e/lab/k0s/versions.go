// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"path"
	"regexp"
	"strings"
)

var versionPattern = regexp.MustCompile(`v1\.\d+\.\d+[+-]k0s(\.\d+)?`)

// KubeletVersion returns the version that the kubelet of a release reports: "v1.36.3+k0s" for "v1.36.3+k0s.2".
func KubeletVersion(release string) string { return strings.TrimSuffix(release, path.Ext(release)) }

// ImageTag returns the image tag of a release: "v1.36.3-k0s.2" for "v1.36.3+k0s.2".
func ImageTag(release string) string { return strings.ReplaceAll(release, "+", "-") }

// ReplaceVersions replaces every k0s version in manifests with release, in the same format.
func ReplaceVersions(manifests, release string) string {
	return versionPattern.ReplaceAllStringFunc(manifests, func(version string) string {
		switch {
		case strings.HasSuffix(version, "+k0s"):
			return KubeletVersion(release)
		case strings.Contains(version, "-"):
			return ImageTag(release)
		default:
			return release
		}
	})
}
