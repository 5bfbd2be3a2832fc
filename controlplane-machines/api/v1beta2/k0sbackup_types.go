// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// K0sBackupSpec identifies the cluster to back up.
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="spec is immutable; create a K0sBackup with another name"
type K0sBackupSpec struct {
	// clusterName is the name of a Cluster in the same namespace whose K0sControlPlane has spec.backup.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	ClusterName string `json:"clusterName,omitempty"`
}

// K0sBackup is one etcd snapshot of a K0sControlPlane. Create one to request a snapshot; the provider creates
// one for each scheduled snapshot. Each name runs once per Cluster. Deleting the object does not delete the snapshot.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0sbackups,scope=Namespaced,categories=cluster-api,shortName=k0sb
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".spec.clusterName",description="Cluster"
// +kubebuilder:printcolumn:name="Verified",type="string",JSONPath=".status.conditions[?(@.type=='Verified')].status",description="Status of the Verified condition"
// +kubebuilder:printcolumn:name="Reason",type="string",JSONPath=".status.conditions[?(@.type=='Verified')].reason",description="Reason of the Verified condition"
// +kubebuilder:printcolumn:name="Size",type="string",JSONPath=".status.snapshot.size",description="Size of the snapshot"
// +kubebuilder:printcolumn:name="Taken",type="date",JSONPath=".status.snapshot.time",description="Time since the snapshot was taken"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
// +kubebuilder:printcolumn:name="Snapshot",type="string",JSONPath=".status.snapshot.name",description="Path of the snapshot"
// +kubebuilder:printcolumn:name="Location",type="string",JSONPath=".status.location",description="Volume or bucket",priority=10
// +kubebuilder:printcolumn:name="Message",type="string",JSONPath=".status.conditions[?(@.type=='Verified')].message",description="Message of the Verified condition",priority=10
type K0sBackup struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request. Immutable.
	// +required
	Spec K0sBackupSpec `json:"spec,omitempty,omitzero"`

	// status is the result.
	// +optional
	Status backupv1.RequestStatus `json:"status,omitempty,omitzero"`
}

// ClusterName returns the name of the Cluster to back up.
func (b *K0sBackup) ClusterName() string { return b.Spec.ClusterName }

// RequestStatus returns the status for modification.
func (b *K0sBackup) RequestStatus() *backupv1.RequestStatus { return &b.Status }

// GetConditions returns the conditions, for the condition helpers of Cluster API.
func (b *K0sBackup) GetConditions() []metav1.Condition { return b.Status.Conditions }

// SetConditions replaces the conditions, for the condition helpers of Cluster API.
func (b *K0sBackup) SetConditions(conditions []metav1.Condition) {
	b.Status.Conditions = conditions
}

// K0sBackupList is a list of K0sBackups.
//
// +kubebuilder:object:root=true
type K0sBackupList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sBackups.
	Items []K0sBackup `json:"items"`
}

// The conditions of backups. Their reasons are the same as for hosted control planes.
const (
	// BackedUpCondition of a K0sControlPlane is True if the most recent snapshot is verified and still exists, and the
	// schedule is being met. It is present only with spec.backup.
	BackedUpCondition = "BackedUp"
	// VerifiedCondition of a K0sBackup is True if its snapshot passed a test restore and still exists.
	VerifiedCondition = "Verified"
)
