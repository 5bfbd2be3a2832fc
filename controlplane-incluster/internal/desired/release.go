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

// Release is what runs in a pod.
type Release struct {
	// Image is the k0s image with its tag.
	Image string
	// Version is the k0s release in the image.
	Version k0sversion.Version
}

// ReleaseOf decides what runs for a version, an image and a build as users write them. An image with a tag decides about the
// build; without one it is that of the version, or else the one that is named alone.
func ReleaseOf(version, image string, build *int32) (Release, error) {
	wanted, err := k0sversion.Parse(version)
	if err != nil {
		return Release{}, fmt.Errorf("spec.version: %w", err)
	}
	wanted = wanted.WithBuild(build)
	if image == "" {
		image = k0sImage
	}
	tag := tagOf(image)
	if tag == "" {
		return Release{Image: image + ":" + wanted.ImageTag(), Version: wanted}, nil
	}
	running, err := k0sversion.Parse(tag)
	if err != nil {
		return Release{}, fmt.Errorf("spec.image: %w", err)
	}
	if !running.SameKubernetes(wanted) {
		return Release{}, fmt.Errorf("spec.image: %s is not a build of %s", tag, wanted.Kubernetes())
	}
	if running.Compare(wanted) < 0 { // Cluster API would wait for the newer one, and make no worker until then.
		return Release{}, fmt.Errorf(
			"spec.image: %s is an older build than %s: change the tag, or leave it out",
			tag,
			wanted.Release(),
		)
	}
	return Release{Image: image, Version: running}, nil
}

// VersionOfImage is the version that the tag of an image names; empty when it names none.
func VersionOfImage(image string) string {
	version, err := k0sversion.Parse(tagOf(image))
	if err != nil {
		return ""
	}
	return version.Release()
}

// RunningRelease tells the k0s release in a pod.
func RunningRelease(pod *corev1.Pod) (k0sversion.Version, error) {
	for i := range pod.Spec.Containers {
		if pod.Spec.Containers[i].Name == ContainerK0s {
			return k0sversion.Parse(tagOf(pod.Spec.Containers[i].Image))
		}
	}
	return k0sversion.Version{}, fmt.Errorf("pod %s has no container %s", pod.Name, ContainerK0s)
}

// tagOf is what stands after the last colon, unless that belongs to the port of a registry.
func tagOf(image string) string {
	image, _, _ = strings.Cut(image, "@") // Admission may have added a digest to that of a pod.
	colon := strings.LastIndex(image, ":")
	if colon < 0 || strings.Contains(image[colon:], "/") {
		return ""
	}
	return image[colon+1:]
}
