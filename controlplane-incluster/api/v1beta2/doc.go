// SPDX-License-Identifier: Apache-2.0

// Package v1beta2 contains the API types of the hosted control plane provider: K0smotronControlPlane, a k0s control
// plane that runs as pods in the management cluster, and its template for ClusterClasses.
//
// Field names follow the v1beta2 API of k0sproject's k0smotron, so that existing manifests can be reused.
//
// +kubebuilder:object:generate=true
// +groupName=controlplane.cluster.x-k8s.io
package v1beta2
