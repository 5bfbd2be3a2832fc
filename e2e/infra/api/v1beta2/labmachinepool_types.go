// SPDX-License-Identifier: Apache-2.0

package v1beta2

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// LabMachinePoolSpec is the desired state of a LabMachinePool. The owning MachinePool specifies the replica count.
type LabMachinePoolSpec struct {
	// providerIDList lists the provider IDs of the machines in the pool. It is set by the provider.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=512
	ProviderIDList []string `json:"providerIDList,omitempty"`
}

// LabMachinePoolStatus is the observed state of a LabMachinePool.
type LabMachinePoolStatus struct {
	LabStatus `json:",inline"`

	// ready is true once the machines have been created. Cluster API still requires this field for machine pools.
	// +optional
	Ready *bool `json:"ready,omitempty"`

	// replicas is the number of machines that exist.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Replicas *int32 `json:"replicas,omitempty"`
}

// LabMachinePool is a group of machines that boot with the bootstrap data of a MachinePool.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:categories=cluster-api,scope=Namespaced
// +kubebuilder:metadata:labels="cluster.x-k8s.io/v1beta2=v1beta2"
// +kubebuilder:printcolumn:name="Replicas",type=integer,JSONPath=`.status.replicas`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type LabMachinePool struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +optional
	Spec LabMachinePoolSpec `json:"spec,omitempty,omitzero"`
	// status is the observed state.
	// +optional
	Status LabMachinePoolStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the pool.
func (p *LabMachinePool) GetConditions() []metav1.Condition { return p.Status.Conditions }

// SetConditions replaces the conditions of the pool.
func (p *LabMachinePool) SetConditions(conditions []metav1.Condition) {
	p.Status.Conditions = conditions
}

// LabMachinePoolList is a list of LabMachinePool.
//
// +kubebuilder:object:root=true
type LabMachinePoolList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LabMachinePool `json:"items"`
}
