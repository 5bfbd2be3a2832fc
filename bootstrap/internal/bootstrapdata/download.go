// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// downloadParameters returns the parameters for downloading and verifying k0s, or nil if k0s is preinstalled.
// bootstrap.sh replaces {arch}, because the architecture is known only on the machine.
func downloadParameters(spec bootstrapv1.InstallSpec, version k0sversion.Version) []string {
	if spec.IsPreInstalled() {
		return nil
	}
	source := "download_url=" + spec.BinaryURL(version.Release(), "{arch}")
	if len(spec.DownloadOptions.Checksums) > 0 {
		return append(checksumParameters(spec.DownloadOptions.Checksums), source)
	}
	if spec.DownloadURL != "" {
		return []string{source}
	}
	return []string{
		source,
		"checksums_url=" + autopilot.ChecksumsURL(version),
		"checksums_name=k0s-" + version.Release() + "-{arch}",
	}
}

func checksumParameters(checksums []bootstrapv1.Checksum) []string {
	lines := make([]string, 0, len(checksums))
	for _, checksum := range checksums {
		lines = append(lines, "sha256_"+checksum.Arch+"="+checksum.SHA256)
	}
	return lines
}
