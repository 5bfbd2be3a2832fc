// SPDX-License-Identifier: Apache-2.0

package restore

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/record"
)

// KeyEntry is the entry of the Secret from which the Job reads [Record.Key].
const KeyEntry = "key"

// Phase is the step that a restore has reached. It is empty if there is no restore.
type Phase string

// The phases, in their order.
const (
	// Checking waits for the Job that checks and prepares the snapshot, and for the inputs of a new Machine.
	Checking Phase = "Checking"
	// BackingUp waits for the backup that can undo a rollback.
	BackingUp Phase = "BackingUp"
	// Fencing deletes the old Machines, and waits until their infrastructure is gone.
	Fencing Phase = "Fencing"
	// Creating creates the Machine that restores the snapshot.
	Creating Phase = "Creating"
	// Starting waits for that Machine. It is never created again, because it may have accepted writes.
	Starting Phase = "Starting"
	// CleaningUp deletes the Job and the prepared copy of a restore that has ended.
	CleaningUp Phase = "CleaningUp"
)

// Record is the content of the Secret [staged.SecretName].
type Record struct {
	// Results lists the requests that had a valid confirmation.
	Results catalog.Restores `json:"results,omitempty"`
	Current Operation        `json:"current,omitzero"`

	// Key and Report belong to Current. They have their own entries in the Secret.
	Key    staged.Key    `json:"-"`
	Report staged.Report `json:"-"`
	// UID is the UID of the Secret, or "" if it does not exist.
	UID types.UID `json:"-"`
}

// Operation is a restore in progress.
type Operation struct {
	Phase Phase `json:"phase"`
	// Secret is the UID of the Secret in which the restore started. A moved or restored Secret may be outdated.
	Secret types.UID `json:"secret"`
	// Mode is empty for spec.restoreFrom.
	Mode controlplanev1.RestoreMode     `json:"mode,omitempty"`
	From controlplanev1.RestoreFromSpec `json:"from"`
	// Minor is the Kubernetes minor version that must start on the restored data.
	Minor int `json:"minor"`
	// Started is the start of the restore, and BackupSince the earliest start of the backup that can undo it.
	Started     time.Time `json:"started"`
	BackupSince time.Time `json:"backupSince,omitzero"`
	// Staged is when the URL of the prepared copy was received.
	Staged time.Time `json:"staged,omitzero"`
	// Old names the only Machines that the restore may delete.
	Old []string `json:"old,omitempty"`
	// Machine is the name of the new Machine. It also identifies the Jobs and the prepared copy.
	Machine       string `json:"machine"`
	FailureDomain string `json:"failureDomain,omitempty"`
}

// Format returns the stored format of a [Record].
func Format() record.Format[Record] { return record.Format[Record]{Key: "restores.json", Version: 1} }

// Active reports whether a restore has started and not ended.
func (o Operation) Active() bool { return o.Phase != "" && o.Phase != CleaningUp }

// Replacing reports whether the controllers are being replaced.
func (o Operation) Replacing() bool {
	return o.Phase == Fencing || o.Phase == Creating || o.Phase == Starting
}

// RequiredBackup returns the backup that the restore waits for, or the zero value.
func (o Operation) RequiredBackup() catalog.Requirement {
	if o.Phase != BackingUp {
		return catalog.Requirement{}
	}
	return o.backup()
}

// Pinned returns the snapshots that retention must keep.
func (o Operation) Pinned() []string {
	if !o.Active() {
		return nil
	}
	return []string{o.From.Snapshot}
}

func (o Operation) backup() catalog.Requirement {
	return catalog.Requirement{Purpose: snapshots.BeforeRollback, Since: o.BackupSince}
}

// Secret returns the empty Secret for a Cluster. Its finalizer is removed unless a restore is in progress.
func Secret(cluster types.NamespacedName) *corev1.Secret {
	return &corev1.Secret{Type: contract.RecoverySecretType, ObjectMeta: metav1.ObjectMeta{
		Namespace: cluster.Namespace, Name: staged.SecretName(cluster.Name),
		Labels: contract.ClusterLabels(cluster.Name), Finalizers: []string{contract.DataFinalizer},
	}}
}

// Read returns the record in a Secret. It ignores an unrelated Secret with the same name.
func Read(secret *corev1.Secret) (Record, error) {
	if secret.Type != contract.RecoverySecretType {
		return Record{}, nil
	}
	r, err := Format().Decode(string(secret.Data[Format().Key]))
	report, reportErr := staged.ReportFormat().Decode(string(secret.Data[staged.ReportFormat().Key]))
	if err := cmp.Or(err, reportErr); err != nil {
		return Record{}, fmt.Errorf("secret %s: %w", secret.Name, err)
	}
	r.Key, r.Report, r.UID = staged.Key(secret.Data[KeyEntry]), report, secret.UID
	return r, nil
}

// Data returns the data of the Secret. The bootstrap provider receives the download only after the fencing.
func (r Record) Data() map[string][]byte {
	data := map[string][]byte{Format().Key: []byte(Format().Encode(r))}
	if r.Current.Active() {
		data[KeyEntry], data[staged.ReportFormat().Key] = []byte(r.Key), []byte(staged.ReportFormat().Encode(r.Report))
	}
	if r.Current.Phase == Creating || r.Current.Phase == Starting {
		data[staged.DownloadFormat().Key] = []byte(staged.DownloadFormat().Encode(staged.Download{
			Machine: r.Current.Machine, URL: r.Report.URL, SHA256: r.Report.SHA256, Key: r.Key.FileKey(),
		}))
	}
	return data
}
