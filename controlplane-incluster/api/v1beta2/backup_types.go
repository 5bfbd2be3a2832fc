// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// RestoreCertificates selects the CAs and the ServiceAccount signing key of a restored cluster.
// +kubebuilder:validation:Enum=Restore;Generate
type RestoreCertificates string

const (
	// RestoreCertificatesRestore uses the keys in the snapshot.
	RestoreCertificatesRestore RestoreCertificates = "Restore"
	// RestoreCertificatesGenerate generates new keys.
	RestoreCertificatesGenerate RestoreCertificates = "Generate"
)

// NewerSnapshotsPolicy specifies whether newer snapshots block a restore.
// +kubebuilder:validation:Enum=Block;Ignore
type NewerSnapshotsPolicy string

const (
	// NewerSnapshotsBlock blocks the restore.
	NewerSnapshotsBlock NewerSnapshotsPolicy = "Block"
	// NewerSnapshotsIgnore restores the requested snapshot regardless of newer ones.
	NewerSnapshotsIgnore NewerSnapshotsPolicy = "Ignore"
)

// RestoreFromSpec identifies the snapshot to restore.
// +kubebuilder:validation:XValidation:rule="has(self.claimName) != has(self.bucket)",message="restoreFrom must have exactly one of claimName and bucket"
type RestoreFromSpec struct {
	backupv1.SnapshotLocation `json:",inline"`

	// snapshot is the path of the snapshot in the volume or bucket, as shown by kubectl get k0smotronbackups.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('/') && !self.contains('..') && !self.contains('$')",message="snapshot must be a relative path without '..' or '$', for example default/tiger/5f0e3c52a1/20261220T101500Z-48213.db"
	Snapshot string `json:"snapshot,omitempty"`

	// certificates selects the CAs and the ServiceAccount signing key. Restore uses those in the snapshot, so that existing
	// machines can reconnect. Use Generate for a test copy, so that its kubeconfig is not valid for the source cluster.
	// Defaults to Restore.
	// +optional
	Certificates RestoreCertificates `json:"certificates,omitempty"`

	// newerSnapshots applies if a Cluster with the same namespace and name has left a newer verified snapshot, which
	// indicates an outdated manifest. Block reports the newer snapshot and waits. Ignore proceeds. Defaults to Block.
	// +optional
	NewerSnapshots NewerSnapshotsPolicy `json:"newerSnapshots,omitempty"`
}

// The backup types are shared with control planes on Machines.
type (
	// SnapshotLocation is [backupv1.SnapshotLocation].
	// +kubebuilder:object:generate=false
	SnapshotLocation = backupv1.SnapshotLocation
	// BucketSpec is [backupv1.BucketSpec].
	// +kubebuilder:object:generate=false
	BucketSpec = backupv1.BucketSpec
	// BackupSpec is [backupv1.BackupSpec].
	// +kubebuilder:object:generate=false
	BackupSpec = backupv1.BackupSpec
	// BackupStatus is [backupv1.BackupStatus].
	// +kubebuilder:object:generate=false
	BackupStatus = backupv1.BackupStatus
	// SnapshotStatus is [backupv1.SnapshotStatus].
	// +kubebuilder:object:generate=false
	SnapshotStatus = backupv1.SnapshotStatus
	// JobsSpec is [backupv1.JobsSpec].
	// +kubebuilder:object:generate=false
	JobsSpec = backupv1.JobsSpec
)
