// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const secretsEncrypted = encryption.SecretsEncryptedCondition

// planEncryption executes [encryption.Decide]. planK0s rolls out the keys after a later reconcile has read them back.
func planEncryption(s *state.State, p *plan.Plan, issuer pki.Issuer) {
	if backup.WaitingForRecord(s) { // The existing data may contain the keys, and no pod starts until it has been read.
		return
	}
	d, err := encryption.Decide(s.Encryption(), issuer.Random)
	if p.Encryption = d; err != nil {
		p.Failed[secretsEncrypted], p.Encryption.Problem = err, err.Error()
		return
	}
	live := s.EncryptionSecret
	store := func(actions ...plan.Action) {
		event := plan.Eventf(
			encryption.EventKeysUpdated,
			"Updated Secret %s: %s",
			encryption.SecretName(s.Cluster.Name),
			d.Cause,
		)
		p.AddWithEvent(secretsEncrypted, event, append(actions, plan.ReconcileAgain{})...)
	}
	create := plan.Create{Object: d.NewSecret(s.ClusterKey(), string(desired.RoleEncryption))}
	switch {
	case d.Problem != "":
		reportMissingKeys(s, p)
	case d.Write == encryption.Create:
		store(create)
	case d.Write == encryption.Update:
		store(plan.PatchData{Secret: live, Updated: d.Updated(live)})
	case d.Write == encryption.Recreate:
		store(plan.PatchMetadata{Object: live, RemoveFinalizer: contract.DataFinalizer}, create)
	case len(d.Keys) > 0:
		protectKeys(s, p)
	}
	if d.NeedsRewrite(s.EncryptionProgress()) {
		p.Add(secretsEncrypted, plan.RewriteSecrets{})
		p.Requeue(encryption.PollInterval)
	}
}

func protectKeys(s *state.State, p *plan.Plan) {
	live := s.EncryptionSecret
	p.Add(secretsEncrypted, plan.SetClusterOwner{Object: live, Owned: true}, plan.Adopt{Object: live},
		plan.PatchMetadata{Object: live, AddFinalizer: contract.DataFinalizer})
	if labeled := encryption.MissingLabels(live, s.Cluster.Name, string(desired.RoleEncryption)); labeled != nil {
		p.Add(secretsEncrypted, plan.Apply{Object: labeled, Live: live, Unowned: true})
	}
}

func reportMissingKeys(s *state.State, p *plan.Plan) {
	if err := s.Backup.SealErr; err != nil {
		p.Encryption.Problem = "Cannot read the keys in the restored data: " + err.Error()
	}
	p.Block(secretsEncrypted, encryption.KeysMissingReason, p.Encryption.Problem)
	if !s.K0s.Ready() { // The Available condition then names the cause.
		p.Block(controlplanev1.CertificatesAvailableCondition, encryption.KeysMissingReason, p.Encryption.Problem)
	}
	p.Requeue(15 * time.Second) // A Secret that the user creates is not watched.
}

// afterKeyUpdate returns the snapshot in which the planned keys are stored, for a preview.
func afterKeyUpdate(s *state.State, p *plan.Plan) *state.State {
	next := *s
	next.EncryptionSecret = p.Encryption.NewSecret(s.ClusterKey(), string(desired.RoleEncryption))
	return &next
}

func keysChanged(s *state.State, p *plan.Plan) bool {
	return s.K0s.Revision != nil && p.Encryption.Outdated(encryption.Read(s.K0s.Revision.Files).Setup()) != ""
}
