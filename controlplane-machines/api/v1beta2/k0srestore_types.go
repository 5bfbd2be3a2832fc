// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// RestoredCondition of a K0sRestore is true once a controller serves the snapshot.
const RestoredCondition = "Restored"

// Reasons of [RestoredCondition].
const (
	// RestoredReason means that the snapshot was restored.
	RestoredReason = "Restored"
	// RestoringReason means that the restore is in progress.
	RestoringReason = "Restoring"
	// RestoreSkippedReason means that the request was not confirmed, was canceled or does not apply.
	RestoreSkippedReason = "Skipped"
	// RestoreFailedReason means that the restore ended with an error.
	RestoreFailedReason = "Failed"
)

// RestoreMode specifies whether the current data must be backed up.
// +kubebuilder:validation:Enum=Rollback;ControllersLost
type RestoreMode string

const (
	// RestoreModeRollback replaces working controllers after a verified backup.
	RestoreModeRollback RestoreMode = "Rollback"
	// RestoreModeControllersLost replaces the controllers without a backup, unless the cluster responds.
	RestoreModeControllersLost RestoreMode = "ControllersLost"
)

// RestoreFromSpec identifies the snapshot from which a new cluster starts.
// +kubebuilder:validation:XValidation:rule="has(self.bucket) && !has(self.claimName)",message="restoreFrom requires bucket instead of claimName, because a machine cannot read a volume of the management cluster"
type RestoreFromSpec struct {
	backupv1.SnapshotLocation `json:",inline"`

	// snapshot is the path of the snapshot in the bucket, as shown by kubectl get k0sbackups.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('/') && !self.contains('..') && !self.contains('$')",message="snapshot must be a relative path without '..' or '$', for example default/tiger/5f0e3c52a1/20261220T101500Z-48213.db"
	Snapshot string `json:"snapshot,omitempty"`

	// certificates selects the CAs and the ServiceAccount signing key. Restore uses those in the snapshot. Use Generate for
	// a test copy, so that its kubeconfig is not valid for the source cluster. Defaults to Restore.
	// +optional
	// +kubebuilder:validation:Enum=Restore;Generate
	Certificates string `json:"certificates,omitempty"`

	// newerSnapshots applies if a Cluster with the same namespace and name has left a newer verified snapshot in the bucket,
	// which indicates an outdated manifest. Block reports the newer snapshot and waits. Ignore proceeds. Defaults to Block.
	// +optional
	// +kubebuilder:validation:Enum=Block;Ignore
	NewerSnapshots string `json:"newerSnapshots,omitempty"`
}

// K0sRestoreSpec identifies the cluster and the snapshot to restore.
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="spec is immutable; create a K0sRestore with another name"
type K0sRestoreSpec struct {
	// clusterName is the name of a Cluster in the same namespace whose K0sControlPlane has spec.backup.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	ClusterName string `json:"clusterName,omitempty"`

	// snapshot is the path of the snapshot in the location of spec.backup, as shown by kubectl get k0sbackups.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('/') && !self.contains('..') && !self.contains('$')",message="snapshot must be a relative path without '..' or '$', for example default/tiger/5f0e3c52a1/20261220T101500Z-48213.db"
	Snapshot string `json:"snapshot,omitempty"`

	// mode is Rollback for a working cluster, which is backed up first. ControllersLost states that the controllers cannot
	// be recovered: they are deleted without a backup, unless the cluster responds. Defaults to Rollback.
	// +optional
	Mode RestoreMode `json:"mode,omitempty"`

	// version returns the cluster to the minor version of the snapshot. The restore then waits until spec.version of the
	// control plane has that minor version. By default, the cluster keeps its version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// confirmation is the value that kubectl create --dry-run=server prints for this request. It can be used once. A request
	// without the current value is skipped.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Confirmation string `json:"confirmation,omitempty"`
}

// K0sRestoreStatus is the result of a restore.
// +kubebuilder:validation:MinProperties=1
type K0sRestoreStatus struct {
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

// K0sRestore replaces all controllers of a K0sControlPlane and starts the new ones from a snapshot. It runs at most once.
// Deleting it cancels the restore, unless a controller is already being terminated.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0srestores,scope=Namespaced,categories=cluster-api,shortName=k0sr
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".spec.clusterName",description="Cluster"
// +kubebuilder:printcolumn:name="Restored",type="string",JSONPath=".status.conditions[?(@.type=='Restored')].status",description="Status of the Restored condition"
// +kubebuilder:printcolumn:name="Reason",type="string",JSONPath=".status.conditions[?(@.type=='Restored')].reason",description="Reason of the Restored condition"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
// +kubebuilder:printcolumn:name="Snapshot",type="string",JSONPath=".spec.snapshot",description="Path of the snapshot"
// +kubebuilder:printcolumn:name="Message",type="string",JSONPath=".status.conditions[?(@.type=='Restored')].message",description="Message of the Restored condition",priority=10
type K0sRestore struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request. Immutable.
	// +required
	Spec K0sRestoreSpec `json:"spec,omitempty,omitzero"`

	// status is the result.
	// +optional
	Status K0sRestoreStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions, for the condition helpers of Cluster API.
func (r *K0sRestore) GetConditions() []metav1.Condition { return r.Status.Conditions }

// SetConditions replaces the conditions, for the condition helpers of Cluster API.
func (r *K0sRestore) SetConditions(conditions []metav1.Condition) {
	r.Status.Conditions = conditions
}

// K0sRestoreList is a list of K0sRestores.
//
// +kubebuilder:object:root=true
type K0sRestoreList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sRestores.
	Items []K0sRestore `json:"items"`
}
