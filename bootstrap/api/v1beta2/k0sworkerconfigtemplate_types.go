// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// K0sWorkerConfigTemplateSpec is the spec of a K0sWorkerConfigTemplate.
type K0sWorkerConfigTemplateSpec struct {
	// template describes the K0sWorkerConfigs to create. If it is unset, workers use the Machine's version and default
	// settings.
	// +optional
	Template K0sWorkerConfigTemplateResource `json:"template,omitempty,omitzero"`
}

// K0sWorkerConfigTemplateResource describes the K0sWorkerConfigs that are created from a template.
type K0sWorkerConfigTemplateResource struct {
	// metadata contains the labels and annotations of the K0sWorkerConfigs created from this template.
	// +optional
	Metadata TemplateMetadata `json:"metadata,omitempty,omitzero"`

	// spec is the spec of the K0sWorkerConfigs created from this template. Changes apply only to new Machines.
	// +optional
	Spec K0sWorkerConfigSpec `json:"spec,omitempty,omitzero"` //nolint:kubeapilinter // An empty spec is equivalent to no spec.
}

// TemplateMetadata contains the labels and annotations of objects created from a template. Unlike Cluster API's
// ObjectMeta, its schema rejects values that would be invalid on those objects.
//
// +kubebuilder:validation:XValidation:rule="!has(self.name) && !has(self.namespace) && !has(self.finalizers)",message="template metadata supports only labels and annotations; remove name, namespace and finalizers"
type TemplateMetadata struct {
	// labels are added to the objects created from this template.
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",message="label keys must be qualified names; use at most 63 letters, digits, dashes, underscores and dots, with an optional prefix such as example.com/"
	Labels map[string]LabelValue `json:"labels,omitempty"`

	// annotations are added to the objects created from this template.
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",message="annotation keys must be qualified names; use at most 63 letters, digits, dashes, underscores and dots, with an optional prefix such as example.com/"
	// +kubebuilder:validation:XValidation:rule="self.map(k, bytes(k).size() + bytes(self[k]).size()).sum() <= 262144",message="annotations must not exceed 256 KiB in total"
	Annotations map[string]AnnotationValue `json:"annotations,omitempty"`

	// name must not be set. Each object is named after its Machine.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Name string `json:"name,omitempty"`

	// namespace must not be set. Objects are created in the template's namespace.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Namespace string `json:"namespace,omitempty"`

	// finalizers must not be set, because no controller would remove them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=1024
	Finalizers []string `json:"finalizers,omitempty"`
}

// K0sWorkerConfigTemplate is a template for K0sWorkerConfigs, used by MachineDeployments, MachineSets and ClusterClasses.
//
// +kubebuilder:object:root=true
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0sworkerconfigtemplates,scope=Namespaced,categories=cluster-api,shortName=k0swct
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="ClusterClass",type="string",JSONPath=`.metadata.ownerReferences[?(@.kind=="ClusterClass")].name`,description="ClusterClass the template belongs to"
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=`.metadata.ownerReferences[?(@.kind=="Cluster")].name`,description="Cluster the template belongs to"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=`.spec.template.spec.version`,description="k0s version, if set in the template"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=`.metadata.creationTimestamp`,description="Time since the template was created"
type K0sWorkerConfigTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec contains the template for K0sWorkerConfigs.
	// +optional
	Spec K0sWorkerConfigTemplateSpec `json:"spec,omitempty,omitzero"`
}

// K0sWorkerConfigTemplateList is a list of K0sWorkerConfigTemplates.
//
// +kubebuilder:object:root=true
type K0sWorkerConfigTemplateList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sWorkerConfigTemplates.
	Items []K0sWorkerConfigTemplate `json:"items"`
}
