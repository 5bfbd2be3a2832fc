// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// MachineFinalizer blocks the deletion of a LabMachine or LabMachinePool until its machines are destroyed.
const MachineFinalizer = "lab.k0smotron.io/labmachine"

// ProviderIDPrefix is prepended to the machine name to form the provider ID.
const ProviderIDPrefix = "lab://"

// LabMachineSpec is the desired state of a LabMachine.
type LabMachineSpec struct {
	// providerID identifies the machine as lab://<name>. The provider sets it after creating the machine.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	ProviderID string `json:"providerID,omitempty"`

	// isolatedInterface adds a first network interface that no other machine can reach, like a provisioning network.
	// The host name resolves to its address, and status.addresses reports it as the InternalIP.
	// +optional
	IsolatedInterface *bool `json:"isolatedInterface,omitempty"`
}

// LabMachineStatus is the observed state of a LabMachine.
type LabMachineStatus struct {
	LabStatus `json:",inline"`

	// addresses lists the hostname and IP address of the machine.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Addresses []clusterv1.MachineAddress `json:"addresses,omitempty"`

	// failureDomain is the failure domain specified by the Machine.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	FailureDomain string `json:"failureDomain,omitempty"`
}

// LabMachine is a systemd-nspawn container that boots Debian and runs cloud-init with the bootstrap data of a Machine.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:categories=cluster-api,scope=Namespaced
// +kubebuilder:metadata:labels="cluster.x-k8s.io/v1beta2=v1beta2"
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.metadata.labels['cluster\.x-k8s\.io/cluster-name']`
// +kubebuilder:printcolumn:name="Failure Domain",type=string,JSONPath=`.status.failureDomain`,priority=1
// +kubebuilder:printcolumn:name="Provider ID",type=string,JSONPath=`.spec.providerID`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type LabMachine struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +optional
	Spec LabMachineSpec `json:"spec,omitempty,omitzero"`
	// status is the observed state.
	// +optional
	Status LabMachineStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the machine.
func (m *LabMachine) GetConditions() []metav1.Condition { return m.Status.Conditions }

// SetConditions replaces the conditions of the machine.
func (m *LabMachine) SetConditions(conditions []metav1.Condition) { m.Status.Conditions = conditions }

// LabMachineList is a list of LabMachine.
//
// +kubebuilder:object:root=true
type LabMachineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LabMachine `json:"items"`
}

// LabMachineTemplateSpec is the desired state of a LabMachineTemplate.
type LabMachineTemplateSpec struct {
	// template describes the LabMachines created from this template.
	// +required
	Template LabMachineTemplateResource `json:"template,omitempty,omitzero"`
}

// LabMachineTemplateResource describes a LabMachine.
type LabMachineTemplateResource struct {
	// metadata contains the labels and annotations of the LabMachine.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`
	// spec is the desired state of the LabMachine.
	// +optional
	Spec LabMachineSpec `json:"spec,omitempty,omitzero"`
}

// LabMachineTemplate is a template from which Cluster API creates LabMachines.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:categories=cluster-api,scope=Namespaced
// +kubebuilder:metadata:labels="cluster.x-k8s.io/v1beta2=v1beta2"
type LabMachineTemplate struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +required
	Spec LabMachineTemplateSpec `json:"spec,omitempty,omitzero"`
}

// LabMachineTemplateList is a list of LabMachineTemplate.
//
// +kubebuilder:object:root=true
type LabMachineTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LabMachineTemplate `json:"items"`
}
