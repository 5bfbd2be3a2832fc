// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// k0sImage is the repository of the k0s image.
const k0sImage = "ghcr.io/k0sproject/k0s"

// Release is a k0s image and its version.
type Release struct {
	// Image is the k0s image with its tag.
	Image string
	// Version is the k0s release in the image.
	Version k0sversion.Version
}

// ReleaseOf resolves spec.version, spec.image and spec.k0sBuild. The build number is taken from the image tag, the version
// or build, in that order. It returns an error if a value is malformed or the image tag conflicts with the version.
func ReleaseOf(version, image string, build *int32) (Release, error) {
	requested, err := k0sversion.Parse(version)
	if err != nil {
		return Release{}, fmt.Errorf("spec.version: %w", err)
	}
	requested = requested.WithBuild(build)
	if image == "" {
		image = k0sImage
	}
	tag := tagOf(image)
	if tag == "" {
		return Release{Image: image + ":" + requested.ImageTag(), Version: requested}, nil
	}
	running, err := k0sversion.Parse(tag)
	if err != nil {
		return Release{}, fmt.Errorf("spec.image: %w", err)
	}
	if !running.SameKubernetes(requested) {
		return Release{}, fmt.Errorf("spec.image: %s is not a build of %s", tag, requested.Kubernetes())
	}
	if running.Compare(requested) < 0 { // Cluster API would wait for the newer build and create no workers.
		return Release{}, fmt.Errorf(
			"spec.image: %s is an older build than %s; update or remove the tag",
			tag,
			requested.Release(),
		)
	}
	return Release{Image: image, Version: running}, nil
}

// VersionOfImage returns the k0s version in an image tag, or "" if the tag is not a version.
func VersionOfImage(image string) string {
	version, err := k0sversion.Parse(tagOf(image))
	if err != nil {
		return ""
	}
	return version.Release()
}

// RenderedRelease returns the k0s version of a pod as the provider rendered it. The image of a live pod or Deployment may
// have been rewritten; see state.K0s.Rendered.
func RenderedRelease(pod corev1.PodSpec) (k0sversion.Version, error) {
	return k0sversion.Parse(tagOf(containerOf(pod.Containers, ContainerK0s).Image))
}

// tagOf returns the tag of an image, or "" if it has none.
func tagOf(image string) string {
	image, _, _ = strings.Cut(image, "@")
	colon := strings.LastIndex(image, ":")
	if colon < 0 || strings.Contains(image[colon:], "/") {
		return ""
	}
	return image[colon+1:]
}
