// SPDX-License-Identifier: Apache-2.0

package k0sversion

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// noBuild is the build number of a version that does not specify one.
const noBuild = -1

// versionPattern matches a version without leading zeros and an optional "+k0s" or "+k0s.N". Image tags use "-" instead
// of "+".
var versionPattern = regexp.MustCompile(
	`^v1\.(0|[1-9]\d{0,8})\.(0|[1-9]\d{0,8})(?:[+-]k0s(?:\.(0|[1-9]\d{0,8}))?)?$`)

// Version is a k0s version that retains its original format. == also compares the format; use [Version.Compare] to
// compare releases. The zero value means that no version is set.
type Version struct {
	minor, patch, build int
	text                string
}

// Parse parses vX.Y.Z, vX.Y.Z+k0s, vX.Y.Z+k0s.N or vX.Y.Z-k0s.N. It accepts unsupported releases; see [CheckSupported].
// The error describes the expected format and can be shown to users.
func Parse(text string) (Version, error) {
	parts := versionPattern.FindStringSubmatch(text)
	if parts == nil {
		suggestion := "vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N, such as v1.36.3+k0s.2"
		if versionPattern.MatchString("v" + text) {
			suggestion = "v" + text
		}
		return Version{}, fmt.Errorf("version %q has an invalid format: use %s", text, suggestion)
	}
	v := Version{minor: number(parts[1]), patch: number(parts[2]), build: noBuild, text: text}
	if parts[3] != "" {
		v.build = number(parts[3])
	}
	return v, nil
}

// number converts digits that versionPattern has already validated.
func number(digits string) int {
	value, _ := strconv.Atoi(digits)
	return value
}

// String returns the version in its original format.
func (v Version) String() string { return v.text }

// IsZero reports whether the version is unset.
func (v Version) IsZero() bool { return v == Version{} }

// Minor returns Y of v1.Y.Z.
func (v Version) Minor() int { return v.minor }

// Build returns N of +k0s.N and whether it was specified.
func (v Version) Build() (int, bool) { return max(v.build, 0), v.build != noBuild && !v.IsZero() }

// WithBuild adds a build number. It returns v unchanged if v already has one or build is nil.
func (v Version) WithBuild(build *int32) Version {
	if _, written := v.Build(); written || build == nil || v.IsZero() {
		return v
	}
	v.build = int(*build)
	v.text = v.Release()
	return v
}

// Kubernetes returns the bundled Kubernetes version, such as v1.36.3.
func (v Version) Kubernetes() string { return fmt.Sprintf("v1.%d.%d", v.minor, v.patch) }

// Kubelet returns the version that kubelets and API servers report, such as v1.36.3+k0s. It has no build number.
func (v Version) Kubelet() string { return v.Kubernetes() + "+k0s" }

// Release returns the exact k0s release, such as v1.36.3+k0s.2. The build number defaults to 0.
func (v Version) Release() string {
	build, _ := v.Build()
	return v.Kubelet() + "." + strconv.Itoa(build)
}

// ImageTag returns the release as a container image tag, such as v1.36.3-k0s.2.
func (v Version) ImageTag() string { return strings.Replace(v.Release(), "+", "-", 1) }

// Compare returns -1 if v is older than other, 1 if it is newer, and 0 for the same release in any format.
func (v Version) Compare(other Version) int {
	build, _ := v.Build()
	otherBuild, _ := other.Build()
	return cmp.Or(
		cmp.Compare(v.minor, other.minor),
		cmp.Compare(v.patch, other.patch),
		cmp.Compare(build, otherBuild),
	)
}

// SameKubernetes reports whether both versions bundle the same Kubernetes release.
func (v Version) SameKubernetes(other Version) bool {
	return v.minor == other.minor && v.patch == other.patch
}

// MarshalText returns the original format, with "+" instead of "-". Versions are hashed, and changing only the
// separator must not change the hash.
func (v Version) MarshalText() ([]byte, error) {
	return []byte(strings.Replace(v.text, "-", "+", 1)), nil
}

// UnmarshalText parses a version. Empty input produces the zero value.
func (v *Version) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*v = Version{}
		return nil
	}
	parsed, err := Parse(string(text))
	if err != nil {
		return err
	}
	*v = parsed
	return nil
}
