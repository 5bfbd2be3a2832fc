// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SnapshotLocation is where snapshots are kept: a volume or a bucket.
type SnapshotLocation struct {
	// claimName is the PersistentVolumeClaim in the same namespace that keeps them. It is yours: several control planes may share
	// it, and it stays when they are deleted.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	ClaimName string `json:"claimName,omitempty"`

	// bucket keeps them outside of the management cluster, encrypted. Several control planes may share it.
	// +optional
	Bucket BucketSpec `json:"bucket,omitempty,omitzero"`
}

// Name is that of the claim, or the URL of the bucket; empty when there is no place.
func (p SnapshotLocation) Name() string { return cmp.Or(p.Bucket.URL, p.ClaimName) }

// BucketSpec is a bucket of S3, Google Cloud or Azure, or of anything that speaks as they do.
type BucketSpec struct {
	// url names it: s3://name?region=eu-central-1, gs://name or azblob://container. &endpoint=https://... is an S3 of your own, and
	// &prefix=folder/ a part of a bucket.
	// +required
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self.matches('^(s3|gs|azblob)://[^/$?]+([?][^$]*)?$')",message="url must be s3://name, gs://name or azblob://container, with options after a question mark, such as s3://backups?region=eu-central-1&prefix=clusters/"
	URL string `json:"url,omitempty"`

	// secretName is a Secret in the same namespace. Its key encryption-key holds what age-keygen writes: with it snapshots are
	// encrypted and restored, so keep a copy elsewhere. Its other keys are the variables with which the tools of the cloud sign in,
	// such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and files that such a variable names below /credentials.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	SecretName string `json:"secretName,omitempty"`
}

// BackupSpec says where snapshots of the cluster are kept, and when they are taken.
// +kubebuilder:validation:XValidation:rule="has(self.claimName) != has(self.bucket)",message="backup needs claimName or bucket, one of them"
type BackupSpec struct {
	SnapshotLocation `json:",inline"`

	// schedule is when snapshots are taken, as in a CronJob: five fields, or a word such as @daily. Unset: only when somebody sets
	// the annotation k0smotron.io/backup.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	Schedule string `json:"schedule,omitempty"`

	// keep is how many snapshots stay. An older one is deleted when a newer one is proven, never before. Unset means 7.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	Keep int32 `json:"keep,omitempty"`
}

// RestoreSpec names a snapshot.
// +kubebuilder:validation:XValidation:rule="has(self.claimName) != has(self.bucket)",message="restoreFrom needs claimName or bucket, one of them"
type RestoreSpec struct {
	SnapshotLocation `json:",inline"`

	// snapshot is its path there, as status.backup of the control plane names it that it was taken of.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('/') && !self.contains('..') && !self.contains('$')",message="snapshot must be a path below the volume, such as tiger-5f0e3c52/20261220T101500Z-48213.db"
	Snapshot string `json:"snapshot,omitempty"`
}

// BackupStatus tells about the snapshots of the cluster.
// +kubebuilder:validation:MinProperties=1
type BackupStatus struct {
	// place is where they are: the name of the PersistentVolumeClaim, or the URL of the bucket.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Location string `json:"location,omitempty"`

	// unverifiedSince is when the first snapshot was due of those after the last proven one. Unset: none is late.
	// +optional
	UnverifiedSince metav1.Time `json:"unverifiedSince,omitempty,omitzero"`

	// lastSnapshot is the newest one.
	// +optional
	LastSnapshot SnapshotStatus `json:"lastSnapshot,omitempty,omitzero"`

	// lastVerified is the newest one from which a control plane has started that found everything that was there.
	// +optional
	LastVerified SnapshotStatus `json:"lastVerified,omitempty,omitzero"`
}

// SnapshotStatus describes a snapshot.
// +kubebuilder:validation:MinProperties=1
type SnapshotStatus struct {
	// name is its path in that place.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Name string `json:"name,omitempty"`

	// time is when it was taken.
	// +optional
	Time metav1.Time `json:"time,omitempty,omitzero"`

	// size is that of its file.
	// +optional
	Size resource.Quantity `json:"size,omitempty,omitzero"`
}
