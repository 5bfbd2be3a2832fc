// SPDX-License-Identifier: Apache-2.0

// Package version defines the k0s version that the stand-in emulates.
package version

// Version must match the output of the real `k0s version` exactly, because scripts compare it.
const Version = "v1.36.3+k0s.2"

// KubernetesMinor is the minor version in the names of worker-config objects.
const KubernetesMinor = "1.36"

// Notice is printed to stderr by every command so that the stand-in is not mistaken for k0s.
const Notice = "this is the lab's stand-in for k0s " + Version + ", not k0s"
