// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ConfigStatus is the observed state of a K0sWorkerConfig or K0sControllerConfig.
//
// +kubebuilder:validation:MinProperties=1
type ConfigStatus struct {
	// conditions describe the state of the machine's bootstrap. The types are Ready, DataSecretAvailable,
	// CertificatesAvailable, ControlPlaneJoinable and Paused.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports to Cluster API whether the bootstrap data exists, so that the machine can be provisioned.
	// +optional
	Initialization BootstrapInitializationStatus `json:"initialization,omitempty,omitzero"`

	// dataSecretName is the name of the Secret that contains the bootstrap data.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	DataSecretName string `json:"dataSecretName,omitempty"`

	// observedGeneration is the generation of the spec that the status describes.
	// +optional
	// +kubebuilder:validation:Minimum=1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
}

// BootstrapInitializationStatus contains the initialization fields of the Cluster API bootstrap contract.
//
// +kubebuilder:validation:MinProperties=1
type BootstrapInitializationStatus struct {
	// dataSecretCreated is true once the bootstrap data Secret has been created.
	// +optional
	DataSecretCreated *bool `json:"dataSecretCreated,omitempty"`
}
