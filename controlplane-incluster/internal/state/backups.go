// SPDX-License-Identifier: Apache-2.0

package state

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// Backups is the snapshot on which one reconcile of the backup controller is based.
type Backups struct {
	Now   time.Time
	Names desired.Names
	// Hosted is the part of the control plane's state that backups need. If it is nil, Inactive explains why, and the
	// controller only reports status.
	Hosted   *State
	Inactive string

	CatalogSecret *corev1.Secret
	// Objects and RestoreRequests are sorted oldest first.
	Objects         []controlplanev1.K0smotronBackup
	RestoreRequests []controlplanev1.K0smotronRestore

	// Claim or Credentials is the object that spec.backup references.
	Claim       *corev1.PersistentVolumeClaim
	Credentials *corev1.Secret

	// Job belongs to the current or aborted run, and Pods to the current run. JobWarning explains why the Job has no pod.
	Job        *batchv1.Job
	Pods       []corev1.Pod
	JobWarning string
}
