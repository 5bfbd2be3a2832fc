// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// planCertificates selects the CAs and the ServiceAccount key. They are generated once. After initialization, the copies
// in the running revision are authoritative: a deleted Secret is recreated from them, and a Secret with a different key
// is not rolled out, because that would lock out every node and invalidate every token.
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
	if err := verifyFrontProxy(p.Pairs); err != nil && s.K0s.Revision == nil {
		delete(p.Pairs, pki.FrontProxyCA)
		block(pki.FrontProxyCA, err)
	}
}

// planPair maintains one Secret and returns the pair to use. It can return both a usable pair and an error that
// describes a problem with the Secret.
func planPair(s *state.State, p *plan.Plan, issuer pki.Issuer, purpose pki.Purpose) (pki.Pair, error) {
	const condition = controlplanev1.CertificatesAvailableCondition
	secret := s.PairSecrets[purpose]
	sources := pairSources{
		SecretExists: secret != nil,
		Stored:       s.StoredPair(purpose),
		Running:      s.K0s.Revision.Pair(purpose),
		Recorded:     s.Identity.CAs[purpose],
		Now:          s.Now,
	}
	// Only the control plane itself trusts the etcd CA, so that CA can be new.
	if purpose != pki.EtcdCA {
		sources.Restored, sources.MustRestore = backup.RestoredPair(s, purpose)
	}
	choice, cause := choosePair(purpose, sources), "restored the cluster's existing key pair"
	if choice.Generate {
		generated, err := issuer.Pair(purpose)
		if err != nil {
			return pki.Pair{}, err
		}
		choice.Use, cause = generated, "generated a new key pair"
	}
	if secret != nil && !planExistingPair(s, p, purpose) {
		return choice.Use, choice.Err
	}
	if secret != nil {
		choice = pairChoice{Use: sources.Running}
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
func planExistingPair(s *state.State, p *plan.Plan, purpose pki.Purpose) (gone bool) {
	const condition = controlplanev1.CertificatesAvailableCondition
	secret, stored := s.PairSecrets[purpose], s.StoredPair(purpose)
	onlyCopy := !stored.IsZero() && stored.Fingerprint() == s.Identity.CAs[purpose] &&
		s.K0s.Revision.Pair(purpose).IsZero()
	switch {
	case !secret.DeletionTimestamp.IsZero() && !onlyCopy:
		p.Add(condition, plan.PatchMetadata{Object: secret, RemoveFinalizer: contract.DataFinalizer})
		return slices.Equal(secret.Finalizers, []string{contract.DataFinalizer})
	case unrelatedToPair(secret):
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

// unrelatedToPair reports whether a Secret only has the name of a pair, such as the password of an application's etcd.
func unrelatedToPair(secret *corev1.Secret) bool {
	_, hasCert := secret.Data[pki.CertKey]
	_, hasKey := secret.Data[pki.PrivateKeyKey]
	return len(secret.Data) > 0 && !hasCert && !hasKey
}

// managesPair reports whether the control plane owns or may adopt the Secret of a pair. A Secret of Cluster API's type has
// no owner after a restore from backup. Other types belong to the user.
func managesPair(secret *corev1.Secret) bool {
	owner := metav1.GetControllerOfNoCopy(secret)
	return secret.Type == clusterv1.ClusterSecretType && !unrelatedToPair(secret) &&
		(owner == nil || owner.Kind == "K0smotronControlPlane")
}

// pairSources contains the available copies of one key pair.
type pairSources struct {
	SecretExists bool
	// Stored is from the Secret, Running from the running revision, and Restored from existing etcd data.
	Stored, Running, Restored pki.Pair
	// Recorded is the fingerprint that was recorded at initialization, or "".
	Recorded string
	// MustRestore forbids generating the pair, because existing data depends on it.
	MustRestore bool
	Now         time.Time
}

type pairChoice struct {
	Use      pki.Pair
	Generate bool
	Err      error
}

func choosePair(purpose pki.Purpose, in pairSources) pairChoice {
	initialized := in.Recorded != ""
	keepRunning := func(message string) pairChoice { return pairChoice{Use: in.Running, Err: errors.New(message)} }
	switch replaced := initialized && in.Stored.Fingerprint() != in.Recorded; {
	case in.MustRestore && !in.SecretExists && in.Running.IsZero():
		if in.Restored.IsZero() {
			return keepRunning("waiting to read the key pair from the existing etcd data; if no snapshot of that data " +
				"was ever taken, restore the Secret from a backup")
		}
		return pairChoice{Use: in.Restored}
	case in.Stored.IsZero() && initialized && in.Running.IsZero():
		return keepRunning("the key pair is missing and cannot be regenerated for an initialized cluster; restore the " +
			"Secret from a backup")
	case in.Stored.IsZero() && in.SecretExists:
		return keepRunning("the Secret is empty; add tls.crt and tls.key, or delete it so that the controller recreates it")
	case in.Stored.IsZero():
		return pairChoice{Use: in.Running, Generate: in.Running.IsZero()}
	case replaced && in.Running.IsZero():
		return keepRunning("the key has changed since the cluster was initialized; restore the Secret from a backup")
	case replaced:
		return keepRunning("the key has changed since the cluster was initialized, so the cluster keeps using the " +
			"original key. Stop the tool that updates the Secret (such as cert-manager), then delete it so that the " +
			"controller recreates it with the original key")
	}
	if err := pki.Verify(purpose, in.Stored, in.Now); err != nil {
		return pairChoice{Use: in.Running, Err: err}
	}
	return pairChoice{Use: in.Stored}
}

// verifyFrontProxy checks the name of the front proxy CA, because k0s only renews certificates from issuers that it knows.
func verifyFrontProxy(pairs map[pki.Purpose]pki.Pair) error {
	proxy, proxyErr := pki.ParseCertificate(pairs[pki.FrontProxyCA].Cert)
	ca, caErr := pki.ParseCertificate(pairs[pki.KubernetesCA].Cert)
	if proxyErr != nil || caErr != nil {
		return nil //nolint:nilerr // planPair has already reported the missing or invalid CA.
	}
	return pki.VerifyName(pki.FrontProxyCA, proxy, ca)
}
