// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// decideCertificates decides with which CAs and ServiceAccount keys the cluster runs. They are made once, before it is
// initialised. From then on the pairs in use count, which the revision holds: a Secret that is lost is made again from
// them, and one with another pair changes nothing that runs, because every machine and every token would be cut off.
func decideCertificates(s *state, p *plan, issuer pki.Issuer) {
	const part = controlplanev1.CertificatesAvailableCondition
	for _, purpose := range s.purposes() {
		pair, err := decidePair(s, p, issuer, purpose)
		if err != nil {
			p.block(part, controlplanev1.NotAvailableReason,
				fmt.Sprintf("secret %s: %v", purpose.SecretName(s.cluster.Name), err))
		}
		if pair.IsZero() {
			continue
		}
		p.pairs[purpose] = pair
		if certificate, err := pki.ParseCertificate(pair.Cert); err == nil {
			p.expires(certificate.NotAfter) // ServiceAccount keys have none.
		}
	}
	if err := verifyFrontProxy(p.pairs); err != nil && s.revision == nil {
		delete(p.pairs, pki.FrontProxyCA)
		p.block(part, controlplanev1.NotAvailableReason,
			fmt.Sprintf("secret %s: %v", pki.FrontProxyCA.SecretName(s.cluster.Name), err))
	}
}

// decidePair is the pair that the cluster runs with, and sees to its Secret. The error is what is wrong with that.
func decidePair(s *state, p *plan, issuer pki.Issuer, purpose pki.Purpose) (pki.Pair, error) {
	const part = controlplanev1.CertificatesAvailableCondition
	secret := s.pairs[purpose]
	choice := choosePair(purpose, pairFacts{
		Exists:   secret != nil,
		Stored:   pairOf(secret),
		Running:  s.revision.Pair(purpose),
		Recorded: s.identity.CAs[purpose],
		Restores: s.bringsPairs() && purpose != pki.EtcdCA, // That of etcd is known to nobody else.
		Restored: s.restoredPair(purpose),
		Now:      s.now,
	})
	if choice.Make {
		made, err := issuer.Pair(purpose)
		if err != nil {
			return pki.Pair{}, err
		}
		choice.Use = made
	}
	switch {
	case secret != nil:
		p.keepPair(part, s.cluster.Name, secret)
	case !choice.Use.IsZero():
		p.create(part, desired.PairSecret(s.names(), purpose, choice.Use))
	}
	return choice.Use, choice.Problem
}

// bringsPairs tells that the data that a new control plane finds are known by CAs that there are already.
func (s *state) bringsPairs() bool {
	return s.beginsWithData() && (s.awaitsRecord() || s.record.Prefix != "")
}

func (s *state) restoredPair(purpose pki.Purpose) pki.Pair {
	if s.record == nil {
		return pki.Pair{}
	}
	return s.record.Pairs[purpose]
}

// pairFacts are what is known about one pair.
type pairFacts struct {
	// Exists tells that there is a Secret of the contract, whatever is in it.
	Exists bool
	// Stored is in the Secret of the contract, Running in the revision that runs; zero where there is none.
	Stored, Running pki.Pair
	// Recorded is the fingerprint that the cluster was initialised with; empty before.
	Recorded string
	// Restores tells that the pair comes with a snapshot, Restored is that one; zero until it has been read.
	Restores bool
	Restored pki.Pair
	// Now is the time of the decision.
	Now time.Time
}

// pairChoice is the pair to use. It is zero while none can be used, and the problem says why.
type pairChoice struct {
	Use     pki.Pair
	Make    bool
	Problem error
}

func choosePair(purpose pki.Purpose, f pairFacts) pairChoice {
	initialised := f.Recorded != ""
	switch {
	case f.Restores && !f.Exists && f.Running.IsZero():
		if f.Restored.IsZero() {
			return pairChoice{
				Problem: errors.New("it comes with the data that there are already, if a snapshot was ever taken of them; " +
					"else create the Secret from a backup"),
			}
		}
		return pairChoice{Use: f.Restored}
	case f.Stored.IsZero() && initialised && f.Running.IsZero():
		return pairChoice{
			Problem: errors.New("it is missing, and it cannot be made anew because the cluster was initialized " +
				"with it: restore it from a backup"),
		}
	case f.Exists && f.Stored.IsZero():
		return pairChoice{Use: f.Running, Problem: errors.New("it is empty: fill it, or delete it to have it made")}
	case f.Stored.IsZero():
		return pairChoice{Use: f.Running, Make: f.Running.IsZero()}
	}
	problem := pki.Verify(purpose, f.Stored, f.Now)
	if initialised && f.Stored.Fingerprint() != f.Recorded {
		problem = errors.New(
			"it holds another key than the cluster was initialized with, which no machine and no token would " +
				"accept; the cluster goes on with its own. Stop whatever writes the Secret, such as a cert-manager Certificate " +
				"that rotates its key, and delete it: it is made again with the pair in use",
		)
		if f.Running.IsZero() {
			problem = errors.New("it holds another key than the cluster was initialized with: restore it from a backup")
		}
	}
	if problem != nil {
		return pairChoice{Use: f.Running, Problem: problem}
	}
	return pairChoice{Use: f.Stored}
}

// keepPair sees to a Secret that exists. It stays its maker's, but for the label by which the cache finds it; one of
// Cluster API's own type that has no owner, as after a restore, becomes ours.
func (p *plan) keepPair(part, cluster string, secret *corev1.Secret) {
	if secret.Type == clusterv1.ClusterSecretType {
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
			err := writer.Adopt(ctx, owner, secret)
			if _, taken := errors.AsType[*controllerutil.AlreadyOwnedError](err); taken {
				return nil
			}
			return err
		}})
	}
	p.label(part, cluster, secret)
}

// label lets the cache hold a Secret that a user supplied, so that its changes are seen. Nothing else about it is touched.
func (p *plan) label(part, cluster string, secret *corev1.Secret) {
	if _, labelled := secret.Labels[clusterv1.ClusterNameLabel]; labelled {
		return
	}
	p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
		labels := &corev1.Secret{}
		labels.Namespace, labels.Name, labels.Labels = secret.Namespace, secret.Name, contract.ClusterLabels(cluster)
		return writer.ApplyExisting(ctx, secret, labels)
	}})
}

// verifyFrontProxy checks the one name that matters beside the cluster CA's: k0s issues a leaf certificate from this CA and
// renews it only under a name it knows.
func verifyFrontProxy(pairs map[pki.Purpose]pki.Pair) error {
	proxy, proxyErr := pki.ParseCertificate(pairs[pki.FrontProxyCA].Cert)
	ca, caErr := pki.ParseCertificate(pairs[pki.KubernetesCA].Cert)
	if proxyErr != nil || caErr != nil {
		return nil //nolint:nilerr // Without both there is nothing to compare, and their own checks say why.
	}
	return pki.VerifyName(pki.FrontProxyCA, proxy, ca)
}

func pairOf(secret *corev1.Secret) pki.Pair {
	if secret == nil {
		return pki.Pair{}
	}
	return pki.Pair{Cert: secret.Data[pki.CertKey], Key: secret.Data[pki.PrivateKeyKey]}
}
