// SPDX-License-Identifier: Apache-2.0

package v1beta2

// Annotations that users set or remove.
const (
	// IgnoreEndpointConflictAnnotation on a K0sControlPlane initializes the cluster although another TLS server responds
	// at its endpoint.
	IgnoreEndpointConflictAnnotation = "k0smotron.io/ignore-endpoint-conflict"
	// UnconfirmedBinaryAnnotation on a Machine is a k0s release that an interrupted in-place update may have left on the
	// disk. The user removes it after verifying that the binary matches the running version.
	UnconfirmedBinaryAnnotation = "k0smotron.io/unconfirmed-binary"
)
