// SPDX-License-Identifier: Apache-2.0

package v1beta2

// Annotations that users set or remove.
const (
	// AcceptChangeAnnotation on a K0sControlPlane accepts a new endpoint or a new address of the external datastore. Its
	// value is the endpoint as host:port, or the token in the condition, so it cannot affect another change.
	AcceptChangeAnnotation = "k0smotron.io/accept-change"
	// AdoptedAnnotation on a Machine declares that another tool created its controller, that the controller has joined, and
	// that it matches spec.k0sConfigSpec as of the first reconcile. It has no effect on a Machine that this provider created.
	AdoptedAnnotation = "k0smotron.io/adopted"
	// IgnoreEndpointConflictAnnotation on a K0sControlPlane initializes the cluster although another TLS server responds
	// at its endpoint.
	IgnoreEndpointConflictAnnotation = "k0smotron.io/ignore-endpoint-conflict"
	// UnconfirmedBinaryAnnotation on a Machine is a k0s release that an interrupted in-place update may have left on the
	// disk. The user removes it after verifying that the binary matches the running version.
	UnconfirmedBinaryAnnotation = "k0smotron.io/unconfirmed-binary"
)
