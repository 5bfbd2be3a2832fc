// SPDX-License-Identifier: Apache-2.0

package api

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SnapshotLocation is the PersistentVolumeClaim or bucket that stores snapshots.
// +kubebuilder:validation:XValidation:rule="!has(self.keySecretName) || has(self.claimName)",message="keySecretName requires claimName; remove it, because a bucket uses the key in bucket.secretName"
type SnapshotLocation struct {
	// claimName is the name of an existing PersistentVolumeClaim in the same namespace that stores the snapshots. Several
	// control planes can share the claim, and the provider never deletes it. Mutually exclusive with bucket.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	ClaimName string `json:"claimName,omitempty"`

	// keySecretName is the name of a Secret whose encryption-key entry contains the output of age-keygen. With
	// secretsEncryption, that key protects the cluster's keys in the snapshots on claimName. Keep a copy of it elsewhere.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	KeySecretName string `json:"keySecretName,omitempty"`

	// bucket is an object storage bucket that stores the snapshots in encrypted form. Several control planes can share
	// the bucket. Mutually exclusive with claimName.
	// +optional
	Bucket BucketSpec `json:"bucket,omitempty,omitzero"`

	// serviceAccount is the ServiceAccount of the pods that access this location, for example for workload identity. It must
	// differ from spec.serviceAccount of a hosted control plane. Defaults to the namespace's default ServiceAccount.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	ServiceAccount string `json:"serviceAccount,omitempty"`
}

// Name returns the bucket URL or the claim name, or "" if neither is set.
func (p SnapshotLocation) Name() string { return cmp.Or(p.Bucket.URL, p.ClaimName) }

// AgeSecretName returns the name of the Secret with the age keys, or "".
func (p SnapshotLocation) AgeSecretName() string { return cmp.Or(p.Bucket.SecretName, p.KeySecretName) }

// BucketSpec identifies a bucket in Amazon S3, Google Cloud Storage, Azure Blob Storage or a compatible service.
type BucketSpec struct {
	// url is the bucket URL: s3://name?region=eu-central-1, gs://name or azblob://container. Add the query parameter
	// endpoint=https://... for an S3-compatible service, and prefix=directory/ to use only part of the bucket.
	// +required
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self.matches('^(s3|gs|azblob)://[^/$?]+([?][^$]*)?$')",message="url must be s3://name, gs://name or azblob://container, with optional query parameters, for example s3://backups?region=eu-central-1&prefix=clusters/"
	URL string `json:"url,omitempty"`

	// secretName is the name of a Secret in the same namespace. Its encryption-key entry must contain the output of
	// age-keygen. Keep a copy of that key elsewhere, because snapshots cannot be restored without it. Entries with
	// uppercase names, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, are passed to the cloud SDK as environment
	// variables. All entries are also mounted as files under /credentials.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	SecretName string `json:"secretName,omitempty"`
}

// BackupSpec configures the location, schedule and retention of etcd snapshots.
// +kubebuilder:validation:XValidation:rule="has(self.claimName) != has(self.bucket)",message="backup must have exactly one of claimName and bucket"
type BackupSpec struct {
	SnapshotLocation `json:",inline"`

	// schedule is the backup schedule in cron format and UTC, for example "0 3 * * *" or "@daily". If omitted, snapshots are
	// taken only when requested with a backup object. Each cluster adds a fixed offset of less than an hour and less
	// than the interval; see status.backup.nextScheduleTime.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	Schedule string `json:"schedule,omitempty"`

	// keep is the number of most recent verified snapshots to retain. An old snapshot is deleted only after a newer one has been
	// verified. Defaults to 7.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	Keep int32 `json:"keep,omitempty"`

	// keepDays retains the first verified snapshot of each of this many days (UTC), in addition to keep, so that many
	// backups in a short time cannot replace the history. Days without a snapshot do not count. Defaults to 7.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1000
	KeepDays *int32 `json:"keepDays,omitempty"`

	// checkIntervalSeconds is the interval at which a Job checks that the snapshots still exist. Defaults to 3600.
	// +optional
	// +kubebuilder:validation:Minimum=60
	// +kubebuilder:validation:Maximum=604800
	CheckIntervalSeconds int32 `json:"checkIntervalSeconds,omitempty"`
}

// BackupStatus reports the most recent etcd snapshots.
// +kubebuilder:validation:MinProperties=1
type BackupStatus struct {
	// location is the name of the PersistentVolumeClaim or the URL of the bucket that stores the snapshots.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Location string `json:"location,omitempty"`

	// nextScheduleTime is when the next scheduled backup or its retry is due, including the cluster's offset. It is in the
	// past while that backup is waiting or running.
	// +optional
	NextScheduleTime metav1.Time `json:"nextScheduleTime,omitempty,omitzero"`

	// unverifiedSince is the time when the first backup after the last verified snapshot was due. It is omitted if no
	// backup is outstanding.
	// +optional
	UnverifiedSince metav1.Time `json:"unverifiedSince,omitempty,omitzero"`

	// lastSnapshot is the most recent snapshot, whether or not it has been verified.
	// +optional
	LastSnapshot SnapshotStatus `json:"lastSnapshot,omitempty,omitzero"`

	// lastVerified is the most recent snapshot that passed a test restore.
	// +optional
	LastVerified SnapshotStatus `json:"lastVerified,omitempty,omitzero"`
}

// SnapshotStatus describes a snapshot.
// +kubebuilder:validation:MinProperties=1
type SnapshotStatus struct {
	// name is the path of the snapshot in the volume or bucket.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Name string `json:"name,omitempty"`

	// time is when the snapshot was taken.
	// +optional
	Time metav1.Time `json:"time,omitempty,omitzero"`

	// size is the size of the snapshot file.
	// +optional
	Size resource.Quantity `json:"size,omitempty,omitzero"`
}

// RequestStatus is the result of a backup.
// +kubebuilder:validation:MinProperties=1
type RequestStatus struct {
	// conditions contains the condition Verified.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// location is the name of the PersistentVolumeClaim or the URL of the bucket that received the snapshot.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Location string `json:"location,omitempty"`

	// snapshot describes the snapshot once it is stored.
	// +optional
	Snapshot SnapshotStatus `json:"snapshot,omitempty,omitzero"`
}
