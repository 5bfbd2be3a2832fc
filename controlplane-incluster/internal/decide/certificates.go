// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// planCertificates selects the CAs and the ServiceAccount key with [identity.ChoosePair]. The running revision contains
// their spare copies.
func planCertificates(s *state.State, p *plan.Plan, issuer pki.Issuer) {
	block := func(purpose pki.Purpose, err error) {
		p.Block(controlplanev1.CertificatesAvailableCondition, controlplanev1.NotAvailableReason,
			fmt.Sprintf("Secret %s: %v", purpose.SecretName(s.Cluster.Name), err))
	}
	for _, purpose := range pki.Purposes() {
		if _, required := s.PairSecrets[purpose]; !required {
			continue
		}
		pair, err := planPair(s, p, issuer, purpose)
		if err != nil {
			block(purpose, err)
		}
		if !pair.IsZero() {
			p.Pairs[purpose] = pair
			p.TrackCertificate(pair)
		}
	}
	if err := pki.VerifyIssuerName(pki.FrontProxyCA, p.Pairs); err != nil && s.K0s.Revision == nil {
		delete(p.Pairs, pki.FrontProxyCA)
		block(pki.FrontProxyCA, err)
	}
}

// planPair maintains one Secret and returns the pair to use. It can return both a usable pair and an error that
// describes a problem with the Secret.
func planPair(s *state.State, p *plan.Plan, issuer pki.Issuer, purpose pki.Purpose) (pki.Pair, error) {
	const condition = controlplanev1.CertificatesAvailableCondition
	secret := s.PairSecrets[purpose]
	sources := identity.PairSources{
		SecretExists: secret != nil,
		Stored:       s.StoredPair(purpose),
		Spare:        s.K0s.Revision.Pair(purpose),
		Recorded:     s.Identity.Keys[purpose],
		FromSnapshot: s.ControlPlane.Spec.RestoreFrom.Snapshot != "",
		Now:          s.Now,
	}
	// Only the control plane itself trusts the etcd CA, so that CA can be new.
	if purpose != pki.EtcdCA {
		sources.Restored, sources.MustRestore = backup.RestoredPair(s, purpose)
	}
	choice, cause := identity.ChoosePair(purpose, sources), "restored the cluster's existing key pair"
	if choice.Generate {
		generated, err := issuer.Pair(purpose)
		if err != nil {
			return pki.Pair{}, err
		}
		choice.Use, cause = generated, "generated a new key pair"
	}
	if secret != nil && !planExistingPair(s, p, secret, sources) {
		return choice.Use, choice.Err
	}
	if secret != nil {
		choice = identity.PairChoice{Use: sources.Spare}
	}
	if !choice.Use.IsZero() {
		p.AddWithEvent(
			condition,
			plan.Because(cause),
			plan.Create{Object: desired.PairSecret(s.Names(), purpose, choice.Use)},
		)
	}
	return choice.Use, choice.Err
}

// planExistingPair adopts and protects the Secret of a pair. It completes the deletion of the Secret unless that is the
// only copy of the cluster's key, and reports whether the Secret is then gone.
func planExistingPair(s *state.State, p *plan.Plan, secret *corev1.Secret, sources identity.PairSources) (gone bool) {
	const condition = controlplanev1.CertificatesAvailableCondition
	switch {
	case !secret.DeletionTimestamp.IsZero() && !sources.IsLastCopy():
		p.Add(condition, plan.PatchMetadata{Object: secret, RemoveFinalizer: contract.DataFinalizer})
		return slices.Equal(secret.Finalizers, []string{contract.DataFinalizer})
	case identity.UnrelatedToPair(secret):
		p.Block(condition, conditions.NameConflict, conditions.NameInUse("Secret", secret.Name).Error())
		p.Requeue(time.Minute)
		return false
	case managesPair(secret):
		p.Add(condition, plan.SetClusterOwner{Object: secret, Owned: true}, plan.Adopt{Object: secret},
			plan.PatchMetadata{Object: secret, AddFinalizer: contract.DataFinalizer})
	}
	p.WatchSecret(condition, s.Cluster.Name, secret)
	return false
}

func managesPair(secret *corev1.Secret) bool {
	return identity.ManagesPair(secret, "K0smotronControlPlane")
}
