// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// K0sControlPlaneTemplateMachineTemplateSpec is the spec of the Machines of a control plane that is created from a
// template.
//
// +kubebuilder:validation:MinProperties=1
type K0sControlPlaneTemplateMachineTemplateSpec struct {
	// readinessGates lists additional conditions to include in the Ready condition of each Machine.
	// +optional
	// +listType=map
	// +listMapKey=conditionType
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	ReadinessGates []clusterv1.MachineReadinessGate `json:"readinessGates,omitempty"`

	// deletion contains the timeouts for draining and deleting the Node of a deleted Machine.
	// +optional
	Deletion MachineDeletionSpec `json:"deletion,omitempty,omitzero"`

	// taints are the taints that Cluster API maintains on the Nodes of the controllers.
	// +optional
	// +listType=map
	// +listMapKey=key
	// +listMapKey=effect
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Taints []clusterv1.MachineTaint `json:"taints,omitempty"`
}

// K0sControlPlaneTemplateMachineTemplate describes the Machines of a control plane that is created from a template.
//
// +kubebuilder:validation:MinProperties=1
type K0sControlPlaneTemplateMachineTemplate struct {
	// metadata contains labels and annotations for the Machines, their bootstrap configs and their infrastructure
	// machines.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec describes the Machines. The infrastructure comes from the ClusterClass.
	// +optional
	Spec K0sControlPlaneTemplateMachineTemplateSpec `json:"spec,omitempty,omitzero"`
}

// K0sControlPlaneTemplateResourceSpec is a K0sControlPlaneSpec without the fields that the topology controller sets.
// It also omits restoreFrom, which would give every cluster of the class the same CAs.
type K0sControlPlaneTemplateResourceSpec struct {
	// version is accepted for compatibility with k0sproject's k0smotron and has no effect. Cluster API overwrites it with
	// spec.topology.version of the Cluster.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// machineTemplate describes the Machines.
	// +optional
	MachineTemplate K0sControlPlaneTemplateMachineTemplate `json:"machineTemplate,omitempty,omitzero"`

	// updateStrategy specifies how Machines are updated: Recreate, RecreateDeleteFirst or InPlace. If unset, the
	// K0sControlPlane defaults to Recreate.
	// +optional
	UpdateStrategy UpdateStrategy `json:"updateStrategy,omitempty"`

	// inPlaceUpdate configures updateStrategy InPlace.
	// +optional
	InPlaceUpdate InPlaceUpdateSpec `json:"inPlaceUpdate,omitempty,omitzero"`

	// rollout configures time-based replacement of Machines, without any other change to the spec.
	// +optional
	Rollout RolloutSpec `json:"rollout,omitempty,omitzero"`

	// remediation limits the automatic replacement of unhealthy Machines.
	// +optional
	Remediation RemediationSpec `json:"remediation,omitempty,omitzero"`

	// k0sConfigSpec specifies how k0s is installed and configured. Cluster-wide k0s settings are applied to the running
	// cluster; any other change replaces the Machines one at a time. The storage type, pod and Service CIDRs, cluster
	// domain, network provider and etcd's max-learners cannot be changed in an existing cluster.
	// +optional
	K0sConfigSpec bootstrapv1.K0sConfigSpec `json:"k0sConfigSpec,omitempty,omitzero"`

	// secretsEncryption encrypts Secrets at rest. Adding it or rotating the key replaces every Machine twice. Removing it
	// decrypts the Secrets. It cannot be combined with the API server flag encryption-provider-config.
	// +optional
	SecretsEncryption SecretsEncryptionSpec `json:"secretsEncryption,omitempty,omitzero"`

	// konnectivity selects how API servers reach kubelets, pods and webhooks: through konnectivity (Enabled), which requires
	// port 8132 on the load balancer, or directly (Disabled). Defaults to Disabled if the controllers are Nodes when the
	// control plane is created, and to Enabled otherwise. Changing it replaces the Machines.
	// +optional
	Konnectivity KonnectivityMode `json:"konnectivity,omitempty"`

	// backup configures encrypted and verified etcd snapshots in a bucket, and enables defragmentation. It requires managed
	// etcd and controllers that are Nodes. Changing it replaces no Machine.
	// +optional
	Backup backupv1.BackupSpec `json:"backup,omitempty,omitzero"`

	// jobs configures the pods in the management cluster that take, check and restore snapshots.
	// +optional
	Jobs JobsSpec `json:"jobs,omitempty,omitzero"`

	// machineNaming configures the names of new Machines.
	// +optional
	MachineNaming MachineNamingSpec `json:"machineNaming,omitempty,omitzero"`

	// kubeconfigSecretMetadata contains labels and annotations for the cluster's kubeconfig Secret.
	// +optional
	KubeconfigSecretMetadata bootstrapv1.SecretMetadata `json:"kubeconfigSecretMetadata,omitempty,omitzero"`
}

// K0sControlPlaneTemplateResource describes the K0sControlPlane that is created from a template. Cluster API's
// topology controller adds the replicas, the version and the infrastructure template.
type K0sControlPlaneTemplateResource struct {
	// metadata contains labels and annotations for the K0sControlPlane.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec is the desired state of the K0sControlPlane.
	// +optional
	Spec K0sControlPlaneTemplateResourceSpec `json:"spec,omitempty,omitzero"`
}

// K0sControlPlaneTemplateSpec is the desired state of a K0sControlPlaneTemplate.
type K0sControlPlaneTemplateSpec struct {
	// template describes the K0sControlPlanes that are created from this template.
	// +required
	Template K0sControlPlaneTemplateResource `json:"template,omitempty,omitzero"`
}

// K0sControlPlaneTemplate is the template from which a ClusterClass creates K0sControlPlanes. It is mutable: the
// topology controller applies changes to all Clusters that use the ClusterClass.
//
// +kubebuilder:object:root=true
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0scontrolplanetemplates,scope=Namespaced,categories=cluster-api,shortName=k0scpt
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="ClusterClass",type="string",JSONPath=`.metadata.ownerReferences[?(@.kind=="ClusterClass")].name`,description="ClusterClass the template belongs to"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type K0sControlPlaneTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the template.
	// +required
	Spec K0sControlPlaneTemplateSpec `json:"spec,omitempty,omitzero"`
}

// K0sControlPlaneTemplateList is a list of K0sControlPlaneTemplates.
//
// +kubebuilder:object:root=true
type K0sControlPlaneTemplateList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sControlPlaneTemplates.
	Items []K0sControlPlaneTemplate `json:"items"`
}
