// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"net/url"
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// downloadParameters returns the parameters for downloading and verifying k0s, or nil if k0s is preinstalled.
// bootstrap.sh replaces {arch}, because the architecture is known only on the machine.
func downloadParameters(spec bootstrapv1.InstallSpec, version k0sversion.Version) []string {
	if IsPreInstalled(spec) {
		return nil
	}
	if len(spec.DownloadOptions.Checksums) > 0 {
		return append(checksumParameters(spec.DownloadOptions.Checksums), "download_url="+downloadURL(spec, version))
	}
	if spec.DownloadURL != "" {
		return []string{"download_url=" + downloadURL(spec, version)}
	}
	return []string{
		"download_url=" + downloadURL(spec, version),
		"checksums_url=" + withVersion(ChecksumsURL, version),
		"checksums_name=k0s-" + version.Release() + "-{arch}",
	}
}

// IsPreInstalled reports whether the machine image contains k0s.
func IsPreInstalled(spec bootstrapv1.InstallSpec) bool {
	return spec.PreInstalledK0s != nil && *spec.PreInstalledK0s
}

func downloadURL(spec bootstrapv1.InstallSpec, version k0sversion.Version) string {
	if spec.DownloadURL != "" {
		return withVersion(spec.DownloadURL, version)
	}
	return withVersion(ReleaseURL, version)
}

// withVersion replaces {version}. It encodes the plus sign, which means a space in query strings and, for some object
// stores, in paths.
func withVersion(text string, version k0sversion.Version) string {
	return strings.ReplaceAll(text, "{version}", url.QueryEscape(version.Release()))
}

func checksumParameters(checksums []bootstrapv1.Checksum) []string {
	lines := make([]string, 0, len(checksums))
	for _, checksum := range checksums {
		lines = append(lines, "sha256_"+checksum.Arch+"="+checksum.SHA256)
	}
	return lines
}
