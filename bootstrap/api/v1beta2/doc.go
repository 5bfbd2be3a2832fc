// SPDX-License-Identifier: Apache-2.0

// Package v1beta2 contains the API types of the bootstrap provider.
//
// The package depends only on Kubernetes and Cluster API types, so other projects can import it without the controllers.
//
// The CRD schemas validate objects with patterns, length limits and CEL rules. They set no defaults: the controller
// applies the documented default of an unset field when it renders user data.
//
// +kubebuilder:object:generate=true
// +groupName=bootstrap.cluster.x-k8s.io
package v1beta2
