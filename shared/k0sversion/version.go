// SPDX-License-Identifier: Apache-2.0

package k0sversion

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// noBuild is the build of a version that was written without one.
const noBuild = -1

// shape is what we accept: the release number without leading zeros, then
// nothing, "+k0s" or "+k0s.N"; image tags have "-" in the place of "+".
var shape = regexp.MustCompile(
	`^v1\.(0|[1-9]\d{0,8})\.(0|[1-9]\d{0,8})(?:[+-]k0s(?:\.(0|[1-9]\d{0,8}))?)?$`)

// Version is one k0s version as somebody wrote it. It is a value: two versions
// are == when they were written the same way; use [Version.Compare] to ask
// whether they mean the same release. The zero value is no version at all.
type Version struct {
	minor, patch, build int
	text                string
}

// Parse reads vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N, also as image tags have them
// (vX.Y.Z-k0s.N), of any age: see [CheckSupported]. The message of the error
// says how the version has to be written, so it can be shown to users as it is.
func Parse(text string) (Version, error) {
	parts := shape.FindStringSubmatch(text)
	if parts == nil {
		meant := "vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N, such as v1.36.3+k0s.2"
		if shape.MatchString("v" + text) {
			meant = "v" + text
		}
		return Version{}, fmt.Errorf("version %q has an invalid format: use %s", text, meant)
	}
	v := Version{minor: number(parts[1]), patch: number(parts[2]), build: noBuild, text: text}
	if parts[3] != "" {
		v.build = number(parts[3])
	}
	return v, nil
}

// number reads digits that shape has let through.
func number(digits string) int {
	value, _ := strconv.Atoi(digits)
	return value
}

// String is the version as it was written.
func (v Version) String() string { return v.text }

// IsZero tells that this is no version, for example because none was given.
func (v Version) IsZero() bool { return v == Version{} }

// Minor is Y of v1.Y.Z.
func (v Version) Minor() int { return v.minor }

// Build is N of +k0s.N, and whether it was written at all.
func (v Version) Build() (int, bool) { return max(v.build, 0), v.build != noBuild && !v.IsZero() }

// WithBuild is the version with a build number, unless it was written with one, or none is given.
func (v Version) WithBuild(build *int32) Version {
	if _, written := v.Build(); written || build == nil || v.IsZero() {
		return v
	}
	v.build = int(*build)
	v.text = v.Release()
	return v
}

// Kubernetes is the bundled Kubernetes release, such as v1.36.3.
func (v Version) Kubernetes() string { return fmt.Sprintf("v1.%d.%d", v.minor, v.patch) }

// Kubelet is what kubelets and API servers of this release call themselves,
// such as v1.36.3+k0s. It never carries a build number.
func (v Version) Kubelet() string { return v.Kubernetes() + "+k0s" }

// Release is the exact k0s release, such as v1.36.3+k0s.2. A missing build
// number is the first one, +k0s.0.
func (v Version) Release() string {
	build, _ := v.Build()
	return v.Kubelet() + "." + strconv.Itoa(build)
}

// ImageTag is the release as the tag of a container image, such as
// v1.36.3-k0s.2.
func (v Version) ImageTag() string { return strings.Replace(v.Release(), "+", "-", 1) }

// Compare orders releases: -1 when v is older than other, 1 when it is newer,
// 0 when both mean the same release however they were written.
func (v Version) Compare(other Version) int {
	build, _ := v.Build()
	otherBuild, _ := other.Build()
	return cmp.Or(
		cmp.Compare(v.minor, other.minor),
		cmp.Compare(v.patch, other.patch),
		cmp.Compare(build, otherBuild),
	)
}

// SameKubernetes tells whether both bundle the same Kubernetes release, so
// that one may stand in for the other as another build.
func (v Version) SameKubernetes(other Version) bool {
	return v.minor == other.minor && v.patch == other.patch
}

// MarshalText writes the version as it was written, but always with "+": it
// takes part in fingerprints, and the form of image tags is no other release.
func (v Version) MarshalText() ([]byte, error) {
	return []byte(strings.Replace(v.text, "-", "+", 1)), nil
}

// UnmarshalText reads what MarshalText wrote; nothing is no version.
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
