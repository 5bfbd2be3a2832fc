// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// officialURL is the default of downloadURL.
const officialURL = "https://github.com/k0sproject/k0s/releases/download/{version}/k0s-{version}-{arch}"

// ExpandVersion replaces {version} in a URL with release (vX.Y.Z+k0s.N). It encodes the plus sign, which means a space
// in query strings and, for some object stores, in paths.
func ExpandVersion(text, release string) string {
	return strings.ReplaceAll(text, "{version}", url.QueryEscape(release))
}

// IsPreInstalled reports whether the machine image contains k0s.
func (s *InstallSpec) IsPreInstalled() bool {
	return s.PreInstalledK0s != nil && *s.PreInstalledK0s
}

// BinaryURL returns the URL of the k0s binary for a release (vX.Y.Z+k0s.N) and an architecture.
func (s *InstallSpec) BinaryURL(release, arch string) string {
	return strings.ReplaceAll(ExpandVersion(cmp.Or(s.DownloadURL, officialURL), release), "{arch}", arch)
}

// BinaryChecksum returns the SHA-256 checksum that the spec lists for an architecture. An empty checksum without an
// error means that the published checksum of the official release applies. It returns an error if the binary cannot be
// verified.
func (s *InstallSpec) BinaryChecksum(arch string) (string, error) {
	for _, checksum := range s.DownloadOptions.Checksums {
		if checksum.Arch == arch {
			return checksum.SHA256, nil
		}
	}
	if s.DownloadURL == "" && len(s.DownloadOptions.Checksums) == 0 {
		return "", nil
	}
	return "", fmt.Errorf("downloadOptions.checksums has no checksum for the architecture %.16q", arch)
}

// SetReleaseInputs copies the fields that select the k0s binary: k0sBuild, downloadURL and downloadOptions. Together
// with the version, they are the only fields that an in-place update can change.
func (s *InstallSpec) SetReleaseInputs(from *InstallSpec) {
	from = from.DeepCopy()
	s.K0sBuild, s.DownloadURL, s.DownloadOptions = from.K0sBuild, from.DownloadURL, from.DownloadOptions
}

// CheckInPlace returns the reason why k0s autopilot cannot install the release that this spec selects, or nil if it
// can. The error starts with the name of a field and never contains the URL. A missing checksum is not such a reason,
// so that an oversight does not replace Machines; see [InstallSpec.BinaryChecksum].
func (s *InstallSpec) CheckInPlace() error {
	source, err := url.Parse(s.BinaryURL("version", "arch"))
	switch {
	case s.IsPreInstalled():
		return errors.New("preInstalledK0s is set, so the machine image determines the k0s version")
	case err != nil || source.Scheme != "http" && source.Scheme != "https":
		return errors.New("downloadURL is not an http or https URL, which k0s autopilot requires")
	case source.User != nil || source.RawQuery != "":
		return errors.New("downloadURL contains credentials or a query string, which every Node could read")
	case s.Proxy.appliesTo(source):
		return errors.New("proxy applies to the download, but k0s autopilot does not use it")
	case slices.ContainsFunc(s.ImageBundles, func(b ImageBundle) bool { return strings.Contains(b.URL, "{version}") }):
		return errors.New("imageBundles depend on the version and are imported only by new machines")
	}
	return nil
}

// appliesTo reports whether a download uses the proxy. It ignores networks in noProxy, as wget does.
func (p Proxy) appliesTo(source *url.URL) bool {
	proxy := p.HTTPProxy
	if source.Scheme == "https" {
		proxy = p.HTTPSProxy
	}
	return proxy != "" && !slices.ContainsFunc(p.NoProxy, func(entry string) bool {
		return entry == "*" || strings.HasSuffix("."+source.Hostname(), "."+strings.TrimPrefix(entry, "."))
	})
}
