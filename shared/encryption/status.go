// SPDX-License-Identifier: Apache-2.0

package encryption

import (
	"cmp"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/record"
)

// The condition of both kinds of control plane, and its reasons. It is absent if encryption was never enabled.
const (
	// SecretsEncryptedCondition is True once all Secrets are encrypted with the newest key.
	SecretsEncryptedCondition = "SecretsEncrypted"

	// EncryptedReason is the reason for True.
	EncryptedReason = "Encrypted"
	// DistributingKeyReason means that an API server cannot read the newest key yet.
	DistributingKeyReason = "DistributingKey"
	// SwitchingKeyReason means that an API server still writes with the previous setting.
	SwitchingKeyReason = "SwitchingKey"
	// RewritingSecretsReason means that Secrets are being rewritten, or their old versions purged.
	RewritingSecretsReason = "RewritingSecrets"
	// RewriteFailedReason means that the last attempt to do so failed.
	RewriteFailedReason = "RewriteFailed"
	// KeysMissingReason means that a key of the cluster has no copy in the management cluster.
	KeysMissingReason = "KeysMissing"
	// EncryptionDisabledReason means that all Secrets have been decrypted.
	EncryptionDisabledReason = "EncryptionDisabled"
	// WaitingForAPIServerReason means that the [Progress] cannot be read.
	WaitingForAPIServerReason = "WaitingForAPIServer"
)

// EventKeysUpdated is the reason of the Event for every [Write].
const EventKeysUpdated = "EncryptionKeysUpdated"

// ProgressAnnotation is on the namespace kube-system of the workload cluster. A restore therefore reverts it together
// with the Secrets, which are then rewritten again.
const ProgressAnnotation = "k0smotron.io/encryption"

// PollInterval is the interval between reconciles while Secrets are rewritten.
const PollInterval = 5 * time.Second

// Progress describes the rewriting of Secrets. The admin of the workload cluster can forge it, so no decision about
// keys may depend on it.
type Progress struct {
	// ID is the ID of the [Rotation].
	ID string `json:"id"`
	// Continue is the token for the next page of Secrets.
	Continue string `json:"continue,omitempty"`
	// Rejected is the first error of the latest scan that had one. Repeat is true if that is the current scan.
	Rejected string `json:"rejected,omitempty"`
	Repeat   bool   `json:"repeat,omitempty"`
	// Rewritten is true after a scan without errors, and Done after the following purge.
	Rewritten bool `json:"rewritten,omitempty"`
	Done      bool `json:"done,omitempty"`
}

// ProgressFormat returns the format of [ProgressAnnotation].
func ProgressFormat() record.Format[Progress] {
	return record.Format[Progress]{Key: ProgressAnnotation, Version: 1}
}

// Workload is the state of the workload cluster. The zero value means that it is unreachable.
type Workload struct {
	// Reachable is true if this cluster's API server has returned Progress, the value of [ProgressAnnotation].
	Reachable bool
	Progress  string
	// Failure is the error of the last attempt to rewrite Secrets.
	Failure string
}

// NeedsRewrite reports whether all API servers write with the requested key, and other data may remain.
func (d Decision) NeedsRewrite(w Workload) bool {
	reason := d.Condition(w).Reason
	return d.Ready() && !d.in.Incomplete && (reason == RewritingSecretsReason || reason == RewriteFailedReason)
}

// Condition returns the [SecretsEncryptedCondition].
func (d Decision) Condition(w Workload) conditions.Result {
	target := d.target()
	waitingFor := func(names []string) string {
		return "; waiting for " + cmp.Or(strings.Join(names, ", "), "the list of API servers")
	}
	switch outdated := d.outdated(); {
	case d.Problem != "":
		return conditions.False(KeysMissingReason, d.Problem)
	case len(d.Keys) == 0:
		return conditions.Absent()
	case target != d.WriteKey:
		return conditions.False(DistributingKeyReason,
			"Rolling out API servers that can read Secrets "+describe(target)+waitingFor(d.cannotRead(target)))
	case len(outdated) > 0:
		return conditions.False(SwitchingKeyReason,
			"Rolling out API servers that write Secrets "+describe(target)+waitingFor(outdated))
	case !w.Reachable:
		return conditions.Unknown(WaitingForAPIServerReason, "Waiting for the API server to respond")
	}
	return d.rewriteCondition(w)
}

func (d Decision) rewriteCondition(w Workload) conditions.Result {
	progress, err := ProgressFormat().Decode(w.Progress)
	if progress.ID != d.ID {
		progress = Progress{}
	}
	switch failure := cmp.Or(progress.Rejected, w.Failure); {
	case record.IgnoreMalformed(err) != nil:
		return conditions.Unknown(record.UnreadableReason, "Namespace kube-system of the workload cluster: "+err.Error())
	case progress.Done && d.WriteKey == "":
		return conditions.False(EncryptionDisabledReason, "All Secrets are decrypted; the keys are retained for backups")
	case progress.Done:
		return conditions.True(EncryptedReason, "All Secrets are encrypted "+describe(d.WriteKey))
	case failure != "":
		return conditions.False(RewriteFailedReason,
			"All Secrets remain readable, and the rewrite is retried. Last error: "+limits.Line(failure))
	case progress.Rewritten:
		return conditions.False(
			RewritingSecretsReason,
			"Purging the old versions of Secrets from etcd, which requires all members to be ready",
		)
	}
	return conditions.False(RewritingSecretsReason, "Rewriting all Secrets "+describe(d.WriteKey))
}
