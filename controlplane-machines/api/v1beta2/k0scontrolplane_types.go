// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// ControlPlaneFinalizer blocks the deletion of a K0sControlPlane until the workers and the control plane Machines are
// deleted.
const ControlPlaneFinalizer = "k0smotron.io/k0scontrolplane"

// K0sControlPlaneSpec is the desired state of a K0sControlPlane.
//
// +kubebuilder:validation:XValidation:rule="!has(self.updateStrategy) || self.updateStrategy != 'RecreateDeleteFirst' || (has(self.replicas) && self.replicas >= 3)",message="updateStrategy RecreateDeleteFirst requires at least 3 replicas, because etcd must keep quorum while a Machine is missing; use Recreate",fieldPath=".updateStrategy"
type K0sControlPlaneSpec struct {
	// replicas is the number of control plane Machines. It must be odd unless the cluster uses kine or an external etcd.
	// Defaults to 1.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	Replicas *int32 `json:"replicas,omitempty"` //nolint:kubeapilinter // The scale subresource reads the field itself.

	// version is the k0s version: vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N. The build number defaults to +k0s.0. The minor
	// version must equal the running minor version or be one higher. Changing the version starts a rollout.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^v?1[.][0-9]{1,3}[.][0-9]{1,3}([+-]k0s([.][0-9]{1,4})?)?$')",message="version must be vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N, for example v1.36.3+k0s.2"
	Version string `json:"version,omitempty"`

	// machineTemplate describes the Machines.
	// +required
	MachineTemplate MachineTemplate `json:"machineTemplate,omitempty,omitzero"`

	// updateStrategy specifies how Machines are updated. Recreate creates a new Machine before deleting an old one.
	// RecreateDeleteFirst deletes an old Machine first and requires at least 3 replicas. InPlace installs a new k0s
	// release on the existing Machines, and handles other changes as Recreate does. Defaults to Recreate.
	// +optional
	// +kubebuilder:default=Recreate
	UpdateStrategy UpdateStrategy `json:"updateStrategy,omitempty"` //nolint:kubeapilinter // Persisted, so that a future default does not affect existing objects.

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
	// cluster; any other change starts a rollout. The storage type, pod and Service CIDRs, cluster
	// domain, network provider and etcd's max-learners are immutable.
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

	// restoreFrom starts a new cluster from a snapshot. It has no effect once the cluster is initialized.
	// +optional
	RestoreFrom RestoreFromSpec `json:"restoreFrom,omitempty,omitzero"`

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

// K0sControlPlaneInitializationStatus reports the progress of the initial provisioning.
// +kubebuilder:validation:MinProperties=1
type K0sControlPlaneInitializationStatus struct {
	// controlPlaneInitialized is true once the API server has responded through the control plane endpoint. It never
	// reverts to false.
	// +optional
	ControlPlaneInitialized *bool `json:"controlPlaneInitialized,omitempty"`
}

// K0sControlPlaneStatus is the observed state of a control plane on Machines.
// +kubebuilder:validation:MinProperties=1
type K0sControlPlaneStatus struct {
	// conditions describe the current state of the control plane.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports the progress of the initial provisioning.
	// +optional
	Initialization K0sControlPlaneInitializationStatus `json:"initialization,omitempty,omitzero"`

	// selector is the label selector of the control plane Machines in string form. The scale subresource uses it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Selector string `json:"selector,omitempty"`

	// replicas is the number of Machines that exist.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Replicas *int32 `json:"replicas,omitempty"`

	// readyReplicas is the number of Machines on which k0s, the API server and the etcd member are healthy.
	// +optional
	// +kubebuilder:validation:Minimum=0
	ReadyReplicas *int32 `json:"readyReplicas,omitempty"`

	// availableReplicas is the number of ready Machines that are not being deleted.
	// +optional
	// +kubebuilder:validation:Minimum=0
	AvailableReplicas *int32 `json:"availableReplicas,omitempty"`

	// upToDateReplicas is the number of Machines that match the spec.
	// +optional
	// +kubebuilder:validation:Minimum=0
	UpToDateReplicas *int32 `json:"upToDateReplicas,omitempty"`

	// versions lists the running k0s versions, oldest first, in the same format as spec.version.
	// +optional
	// +listType=map
	// +listMapKey=version
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Versions []clusterv1.StatusVersion `json:"versions,omitempty"`

	// version is the oldest running k0s version, in the same format as spec.version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Version string `json:"version,omitempty"`

	// certificatesExpiryDate is the earliest expiry time of the certificates in use. k0s renews its certificates at
	// startup.
	// +optional
	CertificatesExpiryDate metav1.Time `json:"certificatesExpiryDate,omitempty,omitzero"`

	// backup reports the most recent etcd snapshots.
	// +optional
	Backup backupv1.BackupStatus `json:"backup,omitempty,omitzero"`

	// lastRemediation describes the most recent replacement of an unhealthy Machine.
	// +optional
	LastRemediation LastRemediationStatus `json:"lastRemediation,omitempty,omitzero"`

	// observedGeneration is the generation of the spec that this status was computed from.
	// +optional
	// +kubebuilder:validation:Minimum=1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
}

// K0sControlPlane is a k0s control plane that runs on Machines.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0scontrolplanes,scope=Namespaced,categories=cluster-api,shortName=k0scp
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster"
// +kubebuilder:printcolumn:name="Initialized",type="boolean",JSONPath=".status.initialization.controlPlaneInitialized",description="The API server has responded through the endpoint"
// +kubebuilder:printcolumn:name="Available",type="string",JSONPath=".status.conditions[?(@.type=='Available')].status",description="The control plane is available"
// +kubebuilder:printcolumn:name="Desired",type="integer",JSONPath=".spec.replicas",description="Desired number of Machines"
// +kubebuilder:printcolumn:name="Current",type="integer",JSONPath=".status.replicas",description="Current number of Machines"
// +kubebuilder:printcolumn:name="Ready",type="integer",JSONPath=".status.readyReplicas",description="Machines with a healthy controller"
// +kubebuilder:printcolumn:name="Up-to-date",type="integer",JSONPath=".status.upToDateReplicas",description="Machines that match the spec"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=".status.version",description="Oldest running k0s version"
// +kubebuilder:printcolumn:name="Strategy",type="string",JSONPath=".spec.updateStrategy",description="How Machines are updated",priority=10
// +kubebuilder:printcolumn:name="Etcd",type="string",JSONPath=".status.conditions[?(@.type=='EtcdClusterHealthy')].status",description="All etcd members are healthy",priority=10
// +kubebuilder:printcolumn:name="Paused",type="string",JSONPath=".status.conditions[?(@.type=='Paused')].status",description="Reconciliation is paused",priority=10
// +kubebuilder:printcolumn:name="Message",type="string",JSONPath=".status.conditions[?(@.type=='Available')].message",description="Message of the Available condition",priority=10
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type K0sControlPlane struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the control plane.
	// +required
	Spec K0sControlPlaneSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state of the control plane.
	// +optional
	Status K0sControlPlaneStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions, for the condition helpers of Cluster API.
func (c *K0sControlPlane) GetConditions() []metav1.Condition {
	return c.Status.Conditions
}

// SetConditions replaces the conditions, for the condition helpers of Cluster API.
func (c *K0sControlPlane) SetConditions(conditions []metav1.Condition) {
	c.Status.Conditions = conditions
}

// SetObservedGeneration records the generation that the status describes.
func (c *K0sControlPlane) SetObservedGeneration(generation int64) {
	c.Status.ObservedGeneration = generation
}

// Initialized reports whether the API server has ever responded through the control plane endpoint.
func (c *K0sControlPlane) Initialized() bool {
	initialized := c.Status.Initialization.ControlPlaneInitialized
	return initialized != nil && *initialized
}

// CertificatesExpire returns the earliest expiry time of the certificates in use, or the zero time if it is unknown.
func (c *K0sControlPlane) CertificatesExpire() time.Time { return c.Status.CertificatesExpiryDate.Time }

// IsReferencedBy reports whether spec.controlPlaneRef of a Cluster in the same namespace names the control plane.
func (c *K0sControlPlane) IsReferencedBy(cluster *clusterv1.Cluster) bool {
	return cluster.Spec.ControlPlaneRef == clusterv1.ContractVersionedObjectReference{
		APIGroup: GroupVersion.Group, Kind: "K0sControlPlane", Name: c.Name,
	}
}

// DesiredReplicas returns spec.replicas, or 1 if it is unset.
func (c *K0sControlPlane) DesiredReplicas() int32 {
	if c.Spec.Replicas == nil {
		return 1
	}
	return *c.Spec.Replicas
}

// K0sControlPlaneList is a list of K0sControlPlanes.
//
// +kubebuilder:object:root=true
type K0sControlPlaneList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sControlPlanes.
	Items []K0sControlPlane `json:"items"`
}
