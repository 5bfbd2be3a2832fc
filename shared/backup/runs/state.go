// SPDX-License-Identifier: Apache-2.0

// Package runs decides when the backups and checks of a cluster run, and reports their results. It performs no I/O.
package runs

import (
	"crypto/sha256"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Values of [contract.RoleLabel].
const (
	// Role marks the catalog, the generated objects, and backup and check Jobs.
	Role = "backup"
	// RestoreRole marks restore Jobs.
	RestoreRole = "restore"
)

// Labels returns the labels of a cluster's objects with a role.
func Labels(cluster, role string) map[string]string {
	return map[string]string{clusterv1.ClusterNameLabel: cluster, contract.RoleLabel: role}
}

// CatalogName returns the name of the Secret that tracks a cluster's backups.
func CatalogName(cluster string) string { return cluster + "-backup-catalog" }

// Object is a provider's backup request.
type Object interface {
	client.Object
	conditions.Setter
	ClusterName() string
	RequestStatus() *backupv1.RequestStatus
}

// ControlPlane contains all that the decisions need from a provider.
type ControlPlane struct {
	// Object receives the Events.
	Object client.Object
	// Settings is spec.backup. Dir is the cluster's directory in that location.
	Settings backupv1.BackupSpec
	Dir      string
	// Blocker explains why no backup can start now, or is empty. If Interrupts is true, it also aborts a running backup.
	Blocker    string
	Interrupts bool
	// Idle is true if no check may start either.
	Idle bool
	// Inputs identifies the settings of the Jobs. A change restarts a running backup.
	Inputs string
	// Revision identifies the state from which a backup Job is built, which changes during a rollout. A change restarts
	// only a backup that is not making progress.
	Revision string
	// Minor is the lowest Kubernetes minor version that serves the data. It becomes part of snapshot names.
	Minor int
	// Required is the backup that a rollback or an upgrade is waiting for.
	Required catalog.Requirement
	// Pinned are the targets of pending restores. A change restarts a running backup, which could delete them.
	Pinned []string
	// AllowTokens permits a ServiceAccount token as the bucket Secret.
	AllowTokens bool
	// Job builds the Job for a backup or check.
	Job func(run catalog.Run) (*batchv1.Job, error)
}

// State is the snapshot on which one reconcile of a backup controller is based.
type State struct {
	Now     time.Time
	Cluster types.NamespacedName
	// Kind is the provider's kind for backup requests.
	Kind string
	// If ControlPlane is nil, Inactive explains why, and the controller only reports status.
	ControlPlane *ControlPlane
	Inactive     string

	// Stored is the content of CatalogSecret. CatalogErr is set if a newer release wrote it; ControlPlane is then nil.
	CatalogSecret *corev1.Secret
	Stored        catalog.Catalog
	CatalogErr    error
	// Objects are sorted oldest first.
	Objects []Object

	// Claim or Credentials is the object that spec.backup references.
	Claim       *corev1.PersistentVolumeClaim
	Credentials *corev1.Secret
	// RestorePods are the restore pods of all clusters in the namespace. They are only read if Claim is set.
	RestorePods []corev1.Pod

	// Job belongs to the current or aborted run, and Pods to the current run. JobWarning explains why the Job has no pod.
	Job        *batchv1.Job
	Pods       []corev1.Pod
	JobWarning string
	// JobUnknown is true if the Job is on a remote host and was not read.
	JobUnknown bool
}

// Dir returns the directory for a cluster's snapshots. It is unchanged after a move or a management cluster restore. A
// reinitialized cluster, or a copy with other CAs or another address, has its own and cannot prune the original's.
func Dir(cluster types.NamespacedName, id identity.Record) string {
	return fmt.Sprintf(
		"%s/%.5x",
		cluster,
		sha256.Sum256(fmt.Appendln(nil, id.Storage, id.Keys[pki.KubernetesCA], id.Endpoint.Host)),
	)
}
