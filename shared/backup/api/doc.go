// SPDX-License-Identifier: Apache-2.0

// Package api contains the backup types that the APIs of both control plane providers include.
//
// +kubebuilder:object:generate=true
// +groupName=controlplane.cluster.x-k8s.io
// +versionName=v1beta2
package api
