// SPDX-License-Identifier: Apache-2.0

// Package v1beta2 contains the API types of the lab's infrastructure provider. They are for tests and are never
// released.
// +kubebuilder:object:generate=true
// +groupName=infrastructure.cluster.x-k8s.io
package v1beta2
