// SPDX-License-Identifier: Apache-2.0

package state

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
)

// Backups is the snapshot on which one reconcile of the backup controller is based.
type Backups struct {
	Now   time.Time
	Names desired.Names
	// Hosted is the part of the control plane's state that backups need. If it is nil, Inactive explains why, and the
	// controller only reports status.
	Hosted   *State
	Inactive string

	// Stored is the content of CatalogSecret. CatalogErr is set if a newer release wrote it; Hosted is then nil.
	CatalogSecret *corev1.Secret
	Stored        catalog.Catalog
	CatalogErr    error
	// Objects and RestoreRequests are sorted oldest first.
	Objects         []controlplanev1.K0smotronBackup
	RestoreRequests []controlplanev1.K0smotronRestore
	// Restores is only read if there are RestoreRequests.
	Restores catalog.Restores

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

// ClusterKey returns the namespace and name of the Cluster.
func (b *Backups) ClusterKey() types.NamespacedName {
	return types.NamespacedName{Namespace: b.Names.Namespace, Name: b.Names.Cluster}
}

// RecordedRestores returns the restores that are recorded on the identity Secret, which may be nil, and on the control
// plane. It returns an error if either record is unreadable.
func RecordedRestores(identity *corev1.Secret, controlPlane metav1.Object) (catalog.Restores, error) {
	mirrored, err := catalog.ResultsFormat().Read(controlPlane)
	if err != nil || identity == nil || identity.Annotations[catalog.ResultAnnotation] == "" {
		return mirrored.Restores, err
	}
	results, err := catalog.ResultsFormat().Read(identity)
	return results.Restores.Merge(mirrored.Restores), err
}
