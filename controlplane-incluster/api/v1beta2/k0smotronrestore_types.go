// SPDX-License-Identifier: Apache-2.0

package v1beta2

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// K0smotronRestoreSpec identifies the cluster and the snapshot to restore.
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="spec is immutable; create a K0smotronRestore with another name"
type K0smotronRestoreSpec struct {
	// clusterName is the name of a Cluster in the same namespace whose hosted control plane has spec.backup.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	ClusterName string `json:"clusterName,omitempty"`

	// snapshot is the path of the snapshot in the location of spec.backup, as shown by kubectl get k0smotronbackups.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('/') && !self.contains('..') && !self.contains('$')",message="snapshot must be a relative path without '..' or '$', for example default/tiger/5f0e3c52a1/20261220T101500Z-48213.db"
	Snapshot string `json:"snapshot,omitempty"`

	// confirmation permits replacing the data of a working cluster. kubectl create --dry-run=server prints the value, which
	// is valid once. Without it, the snapshot is restored only if etcd has failed.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Confirmation string `json:"confirmation,omitempty"`

	// version returns a working cluster to the Kubernetes minor version of the snapshot. The restore then waits until
	// spec.version of the control plane has that minor version. Defaults to the running version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`
}

// K0smotronRestoreStatus is the result of a restore.
// +kubebuilder:validation:MinProperties=1
type K0smotronRestoreStatus struct {
	// conditions contains the condition Restored.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// undoSnapshot is the backup that was taken before a rollback. Restoring it undoes the rollback.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	UndoSnapshot string `json:"undoSnapshot,omitempty"`
}

// K0smotronRestore restores a snapshot into a hosted control plane, at most once. With a confirmation, it rolls back a
// working cluster. Otherwise it applies only to the current etcd outage. Deleting it cancels an unfinished restore.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0smotronrestores,scope=Namespaced,categories=cluster-api,shortName=k0smr
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".spec.clusterName",description="Cluster"
// +kubebuilder:printcolumn:name="Restored",type="string",JSONPath=".status.conditions[?(@.type=='Restored')].status",description="Status of the Restored condition"
// +kubebuilder:printcolumn:name="Reason",type="string",JSONPath=".status.conditions[?(@.type=='Restored')].reason",description="Reason of the Restored condition"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
// +kubebuilder:printcolumn:name="Snapshot",type="string",JSONPath=".spec.snapshot",description="Path of the snapshot"
// +kubebuilder:printcolumn:name="Message",type="string",JSONPath=".status.conditions[?(@.type=='Restored')].message",description="Message of the Restored condition",priority=10
type K0smotronRestore struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request. Immutable.
	// +required
	Spec K0smotronRestoreSpec `json:"spec,omitempty,omitzero"`

	// status is the result.
	// +optional
	Status K0smotronRestoreStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions, for the condition helpers of Cluster API.
func (r *K0smotronRestore) GetConditions() []metav1.Condition { return r.Status.Conditions }

// SetConditions replaces the conditions, for the condition helpers of Cluster API.
func (r *K0smotronRestore) SetConditions(conditions []metav1.Condition) {
	r.Status.Conditions = conditions
}

// K0smotronRestoreList is a list of K0smotronRestores.
//
// +kubebuilder:object:root=true
type K0smotronRestoreList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0smotronRestores.
	Items []K0smotronRestore `json:"items"`
}
