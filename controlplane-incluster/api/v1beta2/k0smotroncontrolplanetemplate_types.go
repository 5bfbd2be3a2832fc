// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// K0smotronControlPlaneTemplateResourceSpec contains the settings of control planes created from a template.
type K0smotronControlPlaneTemplateResourceSpec struct {
	// version is accepted for compatibility with k0sproject's k0smotron and has no effect. Cluster API overwrites it with
	// spec.topology.version of the Cluster.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	ControlPlaneSettings `json:",inline"`
}

// K0smotronControlPlaneTemplateResource describes the K0smotronControlPlanes created from a template. The Cluster API
// topology controller adds replicas and version.
type K0smotronControlPlaneTemplateResource struct {
	// metadata contains the labels and annotations for control planes created from this template.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec contains the settings for control planes created from this template.
	// +optional
	Spec K0smotronControlPlaneTemplateResourceSpec `json:"spec,omitempty,omitzero"`
}

// K0smotronControlPlaneTemplateSpec is the desired state of a K0smotronControlPlaneTemplate.
type K0smotronControlPlaneTemplateSpec struct {
	// template describes the K0smotronControlPlanes to create.
	// +required
	Template K0smotronControlPlaneTemplateResource `json:"template,omitempty,omitzero"`
}

// K0smotronControlPlaneTemplate is the template from which a ClusterClass creates K0smotronControlPlanes. It is mutable,
// and the topology controller propagates changes to all Clusters of the class.
//
// +kubebuilder:object:root=true
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0smotroncontrolplanetemplates,scope=Namespaced,categories=cluster-api,shortName=k0smcpt
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="ClusterClass",type="string",JSONPath=`.metadata.ownerReferences[?(@.kind=="ClusterClass")].name`,description="ClusterClass the template belongs to"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type K0smotronControlPlaneTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +required
	Spec K0smotronControlPlaneTemplateSpec `json:"spec,omitempty,omitzero"`
}

// K0smotronControlPlaneTemplateList is a list of K0smotronControlPlaneTemplates.
//
// +kubebuilder:object:root=true
type K0smotronControlPlaneTemplateList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0smotronControlPlaneTemplates.
	Items []K0smotronControlPlaneTemplate `json:"items"`
}
