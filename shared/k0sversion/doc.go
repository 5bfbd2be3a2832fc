// SPDX-License-Identifier: Apache-2.0

// Package k0sversion parses, compares and formats k0s versions. Other packages use [Version] instead of handling the
// "+k0s." suffix themselves.
//
// A k0s version is a Kubernetes version and a build number: v1.36.3+k0s.2 is the third build of v1.36.3. One release
// has several formats. Comparing different formats as strings makes a cluster appear permanently outdated.
//
//	spec, status   any of these                             as the user wrote it (String)
//	release, URL   v1.36.3+k0s.2                            always with a build (Release)
//	image tag      v1.36.3-k0s.2                            "+" is illegal in tags (ImageTag)
//	kubelet, API   v1.36.3+k0s                              never with a build (Kubelet)
//	Kubernetes     v1.36.3                                  the bundled version (Kubernetes)
//
// A missing build number means +k0s.0. It never means the latest build, because a new k0s release would then trigger a
// rollout.
package k0sversion
