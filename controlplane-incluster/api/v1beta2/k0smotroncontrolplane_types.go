// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// ControlPlaneFinalizer keeps the K0smotronControlPlane of a deleted Cluster until all Machines are deleted,
// because draining and deleting Nodes requires the API server.
const ControlPlaneFinalizer = "k0smotron.io/k0smotroncontrolplane"

// K0smotronControlPlaneSpec is the desired state of a hosted control plane.
//
// +kubebuilder:validation:XValidation:rule=`!has(self.image) || !self.image.matches('^.+:[^/]*$') || (self.image.substring(self.image.lastIndexOf(':') + 1) + '-').startsWith((self.version.startsWith('v') ? "" : 'v') + self.version.split('+')[0] + '-')`,message="the image tag must have the same vX.Y.Z as version; change version and the tag together, or remove the tag",fieldPath=".image"
// +kubebuilder:validation:XValidation:rule=`!has(self.externalAddress) || !has(self.controlPlaneEndpoint) || !has(self.controlPlaneEndpoint.host) || self.externalAddress.replace('[', "").replace(']', "") == self.controlPlaneEndpoint.host || (has(self.controlPlaneEndpoint.port) && self.externalAddress.replace('[', "").replace(']', "").startsWith(self.controlPlaneEndpoint.host + ':') && self.externalAddress.matches(':[0-9]{1,5}$') && int(self.externalAddress.substring(self.externalAddress.lastIndexOf(':') + 1)) == self.controlPlaneEndpoint.port)`,message="externalAddress must match controlPlaneEndpoint, which is immutable because every machine and kubeconfig uses it; set externalAddress to the same host (and port) or remove it, and add other names to k0sConfig.spec.api.sans",fieldPath=".externalAddress"
// +kubebuilder:validation:XValidation:rule="!has(self.controlPlaneEndpoint) || (has(self.controlPlaneEndpoint.host) && has(self.controlPlaneEndpoint.port))",message="controlPlaneEndpoint requires both host and port; omit it to let the provider set it",fieldPath=".controlPlaneEndpoint"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.controlPlaneEndpoint) || (has(self.controlPlaneEndpoint) && self.controlPlaneEndpoint == oldSelf.controlPlaneEndpoint)",message="controlPlaneEndpoint is immutable once set, because every machine and kubeconfig uses it; to change the address, update the DNS record or create a new Cluster",fieldPath=".controlPlaneEndpoint"
// +kubebuilder:validation:XValidation:rule="has(self.externalAddress) || has(self.ingress) || !has(oldSelf.controlPlaneEndpoint) || (has(self.service) && has(self.service.type) ? self.service.type : 'ClusterIP') == (has(oldSelf.service) && has(oldSelf.service.type) ? oldSelf.service.type : 'ClusterIP')",message="service.type can only change while externalAddress is set, because machines use the address of the Service; create a new Cluster with an externalAddress and migrate the workloads",fieldPath=".service"
// +kubebuilder:validation:XValidation:rule="has(self.externalAddress) || has(self.ingress) || !has(oldSelf.controlPlaneEndpoint) || (has(self.service) && has(self.service.apiPort) ? self.service.apiPort : has(self.service) && has(self.service.type) && self.service.type == 'LoadBalancer' ? 30443 : 6443) == (has(oldSelf.service) && has(oldSelf.service.apiPort) ? oldSelf.service.apiPort : has(oldSelf.service) && has(oldSelf.service.type) && oldSelf.service.type == 'LoadBalancer' ? 30443 : 6443) || (has(self.controlPlaneEndpoint) && (has(self.service) && has(self.service.apiPort) ? self.service.apiPort : has(self.service) && has(self.service.type) && self.service.type == 'LoadBalancer' ? 30443 : 6443) == self.controlPlaneEndpoint.port)",message="service.apiPort can only change while externalAddress is set, because machines connect to this port of the Service; keep the current port",fieldPath=".service"
// +kubebuilder:validation:XValidation:rule="has(self.externalAddress) || has(self.ingress) || !has(oldSelf.controlPlaneEndpoint) || (has(self.service) && has(self.service.konnectivityPort) ? self.service.konnectivityPort : has(self.service) && has(self.service.type) && self.service.type == 'LoadBalancer' ? 30132 : 8132) == (has(oldSelf.service) && has(oldSelf.service.konnectivityPort) ? oldSelf.service.konnectivityPort : has(oldSelf.service) && has(oldSelf.service.type) && oldSelf.service.type == 'LoadBalancer' ? 30132 : 8132)",message="service.konnectivityPort can only change while externalAddress is set, because the konnectivity agents connect to this port of the Service; keep the current port",fieldPath=".service"
// +kubebuilder:validation:XValidation:rule="!has(self.restoreFrom) || !has(self.storage) || !has(self.storage.type) || self.storage.type == 'etcd'",message="restoreFrom requires storage.type etcd; restore an external datastore with its own tools",fieldPath=".restoreFrom"
type K0smotronControlPlaneSpec struct {
	// replicas is the number of k0s pods. One replica is enough for rollouts without downtime, because the new pod starts
	// before the old one stops. Use more replicas to tolerate a node failure. 0 hibernates the control plane: all pods,
	// including etcd, are stopped, and the data, endpoint and certificates are retained. Defaults to 1.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=0
	Replicas *int32 `json:"replicas,omitempty"` //nolint:kubeapilinter // The scale subresource reads the field itself.

	// version is the k0s version: vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N. The build number N defaults to 0 unless image or
	// k0sBuild specifies it. The minor version can be raised by one at a time and cannot be lower than the running version.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^v?1[.][0-9]{1,3}[.][0-9]{1,3}([+-]k0s([.][0-9]{1,4})?)?$')",message="version must be vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N, for example v1.36.3+k0s.2"
	Version string `json:"version,omitempty"`

	// controlPlaneEndpoint is the address that machines and clients use to reach the API server. If omitted, the provider
	// sets it as soon as the API server responds at its address. Immutable once set.
	// +optional
	ControlPlaneEndpoint clusterv1.APIEndpoint `json:"controlPlaneEndpoint,omitempty,omitzero"`

	// kubeconfigGeneration revokes admin kubeconfigs. Increasing it rolls out the k0s pods and replaces the
	// <cluster>-kubeconfig Secret, and the new pods reject the kubeconfigs of all other generations. Defaults to 1.
	// +optional
	// +kubebuilder:validation:Minimum=1
	KubeconfigGeneration int32 `json:"kubeconfigGeneration,omitempty"`

	// rollout triggers a rollout without any other change to the spec.
	// +optional
	Rollout RolloutSpec `json:"rollout,omitempty,omitzero"`

	// restoreFrom is a snapshot from which a new cluster takes its data and CAs. It is ignored after initialization.
	// +optional
	RestoreFrom RestoreFromSpec `json:"restoreFrom,omitempty,omitzero"`

	ControlPlaneSettings `json:",inline"`
}

// RolloutSpec triggers a rollout.
// +kubebuilder:validation:MinProperties=1
type RolloutSpec struct {
	// after triggers a rollout once this time has passed, if the last rollout was earlier. The new pods get renewed
	// certificates and the pod template of the installed provider version.
	// +optional
	After metav1.Time `json:"after,omitempty,omitzero"`
}

// K0smotronControlPlaneInitializationStatus reports the progress of the initial provisioning.
// +kubebuilder:validation:MinProperties=1
type K0smotronControlPlaneInitializationStatus struct {
	// controlPlaneInitialized is true once the API server has responded through the control plane endpoint. It is never
	// reset.
	// +optional
	ControlPlaneInitialized *bool `json:"controlPlaneInitialized,omitempty"`

	// provisioned is true once a control plane that is also the infrastructureRef of its Cluster is initialized.
	// +optional
	Provisioned *bool `json:"provisioned,omitempty"`
}

// K0smotronControlPlaneStatus is the observed state of a hosted control plane.
// +kubebuilder:validation:MinProperties=1
type K0smotronControlPlaneStatus struct {
	// conditions report the current state of the control plane and its components.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports the progress of the initial provisioning.
	// +optional
	Initialization K0smotronControlPlaneInitializationStatus `json:"initialization,omitempty,omitzero"`

	// selector is the label selector for the control plane pods, in string form, for the scale subresource.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Selector string `json:"selector,omitempty"`

	// replicas is the number of control plane pods that exist.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Replicas *int32 `json:"replicas,omitempty"`

	// readyReplicas is the number of control plane pods with a ready API server.
	// +optional
	// +kubebuilder:validation:Minimum=0
	ReadyReplicas *int32 `json:"readyReplicas,omitempty"`

	// availableReplicas is the number of control plane pods that are available to serve requests.
	// +optional
	// +kubebuilder:validation:Minimum=0
	AvailableReplicas *int32 `json:"availableReplicas,omitempty"`

	// upToDateReplicas is the number of control plane pods that match the current spec.
	// +optional
	// +kubebuilder:validation:Minimum=0
	UpToDateReplicas *int32 `json:"upToDateReplicas,omitempty"`

	// versions lists the running k0s versions, oldest first, in the format of spec.version.
	// +optional
	// +listType=map
	// +listMapKey=version
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Versions []clusterv1.StatusVersion `json:"versions,omitempty"`

	// version is the oldest running k0s version, in the format of spec.version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Version string `json:"version,omitempty"`

	// externalManagedControlPlane is always true. It indicates to Cluster API that the control plane has no Machines or Nodes.
	// +optional
	ExternalManagedControlPlane *bool `json:"externalManagedControlPlane,omitempty"`

	// certificatesExpiryDate is the earliest expiry time of the certificates in use. The provider renews leaf certificates
	// automatically before they expire.
	// +optional
	CertificatesExpiryDate metav1.Time `json:"certificatesExpiryDate,omitempty,omitzero"`

	// backup reports the most recent etcd snapshots.
	// +optional
	Backup backupv1.BackupStatus `json:"backup,omitempty,omitzero"`

	// shard is the --watch-filter of the manager that reconciles this control plane. It is empty for the default manager.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Shard string `json:"shard,omitempty"`

	// observedGeneration is the generation of the spec that this status was computed from.
	// +optional
	// +kubebuilder:validation:Minimum=1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
}

// K0smotronControlPlane is a k0s control plane that runs as pods in the management cluster.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0smotroncontrolplanes,scope=Namespaced,categories=cluster-api,shortName=k0smcp
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster"
// +kubebuilder:printcolumn:name="Initialized",type="boolean",JSONPath=".status.initialization.controlPlaneInitialized",description="Whether the API server has responded through the endpoint"
// +kubebuilder:printcolumn:name="Available",type="string",JSONPath=".status.conditions[?(@.type=='Available')].status",description="Whether the control plane is available"
// +kubebuilder:printcolumn:name="Desired",type="integer",JSONPath=".spec.replicas",description="Desired pods"
// +kubebuilder:printcolumn:name="Current",type="integer",JSONPath=".status.replicas",description="Current pods"
// +kubebuilder:printcolumn:name="Ready",type="integer",JSONPath=".status.readyReplicas",description="Ready pods"
// +kubebuilder:printcolumn:name="Up-to-date",type="integer",JSONPath=".status.upToDateReplicas",description="Pods that match the current spec"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=".status.version",description="Running k0s version"
// +kubebuilder:printcolumn:name="Endpoint",type="string",JSONPath=".spec.controlPlaneEndpoint.host",description="Host of the control plane endpoint"
// +kubebuilder:printcolumn:name="Port",type="integer",JSONPath=".spec.controlPlaneEndpoint.port",description="Port of the control plane endpoint"
// +kubebuilder:printcolumn:name="Etcd",type="string",JSONPath=".status.conditions[?(@.type=='EtcdClusterHealthy')].status",description="Whether the datastore is healthy",priority=10
// +kubebuilder:printcolumn:name="Paused",type="string",JSONPath=".status.conditions[?(@.type=='Paused')].status",description="Reconciliation is paused",priority=10
// +kubebuilder:printcolumn:name="Message",type="string",JSONPath=".status.conditions[?(@.type=='Available')].message",description="Message of the Available condition",priority=10
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type K0smotronControlPlane struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state.
	// +required
	Spec K0smotronControlPlaneSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state.
	// +optional
	Status K0smotronControlPlaneStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions, for the condition helpers of Cluster API.
func (c *K0smotronControlPlane) GetConditions() []metav1.Condition {
	return c.Status.Conditions
}

// SetConditions replaces the conditions, for the condition helpers of Cluster API.
func (c *K0smotronControlPlane) SetConditions(conditions []metav1.Condition) {
	c.Status.Conditions = conditions
}

// SetObservedGeneration records the generation that the status describes.
func (c *K0smotronControlPlane) SetObservedGeneration(generation int64) {
	c.Status.ObservedGeneration = generation
}

// Initialized reports whether the API server has ever responded through the endpoint.
func (c *K0smotronControlPlane) Initialized() bool {
	initialized := c.Status.Initialization.ControlPlaneInitialized
	return initialized != nil && *initialized
}

// CertificatesExpire returns the earliest expiry time of the certificates in use, or the zero time if it is unknown.
func (c *K0smotronControlPlane) CertificatesExpire() time.Time {
	return c.Status.CertificatesExpiryDate.Time
}

// K0smotronControlPlaneList is a list of K0smotronControlPlanes.
//
// +kubebuilder:object:root=true
type K0smotronControlPlaneList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0smotronControlPlanes.
	Items []K0smotronControlPlane `json:"items"`
}
