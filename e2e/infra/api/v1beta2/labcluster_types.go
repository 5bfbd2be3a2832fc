// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// ReadyCondition reports whether the infrastructure is currently usable.
const ReadyCondition = "Ready"

// Reasons for the Ready condition.
const (
	// ReadyReason means that the infrastructure is usable.
	ReadyReason = "Ready"
	// WaitingForClusterReason means that the Cluster does not exist or its infrastructure is not provisioned.
	WaitingForClusterReason = "WaitingForCluster"
	// WaitingForControlPlaneEndpointReason means that the Cluster has no control plane endpoint yet.
	WaitingForControlPlaneEndpointReason = "WaitingForControlPlaneEndpoint"
	// WaitingForMachineReason means that no Machine owns the LabMachine yet.
	WaitingForMachineReason = "WaitingForMachine"
	// WaitingForBootstrapDataReason means that the Machine or MachinePool has no bootstrap data yet.
	WaitingForBootstrapDataReason = "WaitingForBootstrapData"
	// HostErrorReason means that reconciliation failed, usually because of an error from the machine agent on the host.
	HostErrorReason = "HostError"
	// NotRunningReason means that the machine is powered off.
	NotRunningReason = "NotRunning"
	// NotFoundReason means that the machine was destroyed outside of the provider.
	NotFoundReason = "NotFound"
	// DeletingReason means that the machine or load balancer is being deleted.
	DeletingReason = "Deleting"
)

// ClusterFinalizer blocks the deletion of a LabCluster until its load balancer is removed.
const ClusterFinalizer = "lab.k0smotron.io/labcluster"

// LabClusterSpec is the desired state of a LabCluster.
//
// +kubebuilder:validation:XValidation:rule="has(self.loadBalancer) == has(oldSelf.loadBalancer)",message="loadBalancer cannot be added or removed after creation; create a new Cluster instead"
type LabClusterSpec struct {
	// controlPlaneEndpoint is the address of the API server. The provider sets it if loadBalancer is set.
	// +optional
	ControlPlaneEndpoint clusterv1.APIEndpoint `json:"controlPlaneEndpoint,omitempty,omitzero"`

	// loadBalancer configures a TCP load balancer for the control plane machines. If omitted, the control plane provider
	// or the user must set the Cluster's endpoint. It cannot be added or removed after creation.
	// +optional
	LoadBalancer *LabLoadBalancer `json:"loadBalancer,omitempty"`

	// failureDomains lists the failure domains that Machines can be spread across. They are names only and provide no
	// isolation.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	FailureDomains []clusterv1.FailureDomain `json:"failureDomains,omitempty"`
}

// LabLoadBalancer is a TCP load balancer with a dedicated IP address. It forwards connections to the reachable control
// plane machines of the cluster.
type LabLoadBalancer struct {
	// ports lists the TCP ports to forward to the same ports on the machines. The first is used for the control plane
	// endpoint. Port 9443 (the k0s join API) is not allowed. Defaults to [6443]. Immutable.
	// +optional
	// +listType=set
	// +kubebuilder:default={6443}
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:Minimum=1
	// +kubebuilder:validation:items:Maximum=65535
	// +kubebuilder:validation:XValidation:rule="!self.exists(port, port == 9443)",message="must not contain 9443: controllers connect to the k0s join API directly"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="ports is immutable; create a new Cluster instead"
	Ports []int32 `json:"ports,omitempty"`
}

// LabClusterStatus is the observed state of a LabCluster.
type LabClusterStatus struct {
	LabStatus `json:",inline"`

	// failureDomains is a copy of spec.failureDomains, as required by the Cluster API contract.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	FailureDomains []clusterv1.FailureDomain `json:"failureDomains,omitempty"`
}

// LabStatus contains the status fields common to all lab kinds.
type LabStatus struct {
	// conditions represents the current state of the object. The only condition type is Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports the progress of initial provisioning to Cluster API.
	// +optional
	Initialization LabInitialization `json:"initialization,omitempty,omitzero"`
}

// LabInitialization reports the progress of initial provisioning, as defined by the Cluster API contract.
// +kubebuilder:validation:MinProperties=1
type LabInitialization struct {
	// provisioned is true once the infrastructure has been created. It never reverts to false.
	// +optional
	Provisioned *bool `json:"provisioned,omitempty"`
}

// LabCluster is the infrastructure of a cluster. If spec.loadBalancer is set, it provides the control plane endpoint.
// Otherwise it creates no resources and is marked as provisioned once the Cluster has an endpoint.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:categories=cluster-api,scope=Namespaced
// +kubebuilder:metadata:labels="cluster.x-k8s.io/v1beta2=v1beta2"
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.metadata.labels['cluster\.x-k8s\.io/cluster-name']`
// +kubebuilder:printcolumn:name="Endpoint",type=string,JSONPath=`.spec.controlPlaneEndpoint.host`
// +kubebuilder:printcolumn:name="Provisioned",type=boolean,JSONPath=`.status.initialization.provisioned`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type LabCluster struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +optional
	Spec LabClusterSpec `json:"spec,omitempty,omitzero"`
	// status is the observed state.
	// +optional
	Status LabClusterStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the cluster.
func (c *LabCluster) GetConditions() []metav1.Condition { return c.Status.Conditions }

// SetConditions replaces the conditions of the cluster.
func (c *LabCluster) SetConditions(conditions []metav1.Condition) { c.Status.Conditions = conditions }

// LabClusterList is a list of LabCluster.
//
// +kubebuilder:object:root=true
type LabClusterList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LabCluster `json:"items"`
}

// LabClusterTemplateSpec is the desired state of a LabClusterTemplate.
type LabClusterTemplateSpec struct {
	// template describes the LabClusters created from this template.
	// +required
	Template LabClusterTemplateResource `json:"template,omitempty,omitzero"`
}

// LabClusterTemplateResource describes a LabCluster.
type LabClusterTemplateResource struct {
	// metadata contains the labels and annotations of the LabCluster.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`
	// spec is the desired state of the LabCluster.
	// +optional
	Spec LabClusterSpec `json:"spec,omitempty,omitzero"`
}

// LabClusterTemplate is a template from which Cluster API creates LabClusters.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:categories=cluster-api,scope=Namespaced
// +kubebuilder:metadata:labels="cluster.x-k8s.io/v1beta2=v1beta2"
type LabClusterTemplate struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +required
	Spec LabClusterTemplateSpec `json:"spec,omitempty,omitzero"`
}

// LabClusterTemplateList is a list of LabClusterTemplate.
//
// +kubebuilder:object:root=true
type LabClusterTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LabClusterTemplate `json:"items"`
}
